// Pipe: what a socket is between a simulated client and a client loop. It loses nothing and takes
// no time, but the loop may get the input in any pieces. The client must not use it any more once
// its node has crashed.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/waker.h"
#include "net/local_peer.h"
#include "tests/sim/world.h"

namespace kvorum::net {
class Connection;
}  // namespace kvorum::net

namespace kvorum::sim {

class Pipe final : public net::LocalPeer {
 public:
  // Called right after the loop's step, before anything else happens in the world.
  using Reader = std::function<void(std::string_view bytes, bool closed)>;

  Pipe(Waker& loop, uint64_t session_id, Reader reader);

  // For the client.
  uint64_t session_id() const { return session_id_; }
  void write(std::string_view bytes);
  // Ends the client's side. It still reads.
  void end();
  // The client is gone, and the reader is not called again.
  void reset();

  // For the driver of the loop.
  bool accepted() const { return connection_ != nullptr || closed_; }
  void accept(net::Connection& connection) { connection_ = &connection; }
  bool closed() const { return closed_; }
  // At the beginning of a step.
  void feed(World& world);
  // After it.
  void pass_output();

 private:
  enum class Side : uint8_t { kOpen, kEnding, kEnded, kReset };

  bool has_room() override { return true; }
  void receive(std::string_view bytes) override { output_.append(bytes); }
  void disconnected() override;

  Waker& loop_;
  const uint64_t session_id_;
  const Reader reader_;
  net::Connection* connection_ = nullptr;
  std::string input_;
  std::string output_;
  Side side_ = Side::kOpen;
  bool closed_ = false;
};

}  // namespace kvorum::sim

// Outgoing: one connection that this node dials to a member and sends on. Redials with increasing
// delays as long as it exists. Belongs to the network's thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "net/connection.h"
#include "net/connector.h"
#include "net/timer.h"
#include "peer/frame_reader.h"
#include "peer/handshake.h"
#include "peer/messages.h"
#include "peer/network_context.h"
#include "raft/types.h"

namespace kvorum::peer {

class Outgoing final : public net::ConnectionHandler {
 public:
  // `on_change` is called whenever up() has changed.
  Outgoing(NetworkContext& context, raft::NodeId peer, Purpose purpose,
           std::function<void()> on_change);
  ~Outgoing() override;
  Outgoing(const Outgoing&) = delete;
  Outgoing& operator=(const Outgoing&) = delete;

  // Sets the address to dial; empty stops dialling.
  void set_address(const std::string& address);
  // Dials immediately, because the peer has just shown that it is alive.
  void hurry();
  // True while the connection is accepted and not broken.
  bool up() const { return up_; }
  // Drops the message if the connection is down or has too much unsent data.
  void send(Message message);

  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;

 private:
  void dial();
  void connected(Result<net::Fd> socket);
  void answered(const Frame& answer);
  void refused(const Refusal& refusal);
  void welcomed();
  // Closes the connection, if there is one, and dials again later.
  void give_up();
  void disconnect();
  void warn(std::string text);

  NetworkContext& context_;
  const raft::NodeId peer_;
  const Purpose purpose_;
  const std::function<void()> on_change_;
  std::string address_;
  net::Connector connector_;
  net::Timer retry_;
  net::Timer deadline_;
  // Set while there is a TCP connection.
  net::Connection* connection_ = nullptr;
  std::optional<FrameReader> answers_;
  std::optional<DiallerHandshake> handshake_;
  bool next_with_spare_secret_ = false;
  bool up_ = false;
  Monotonic up_since_{0};
  // Consecutive attempts that failed or led only to a short-lived connection.
  unsigned failures_ = 0;
};

}  // namespace kvorum::peer

// Recursion: passes one query to the recursors, one after the other, until one has an answer. Each
// attempt has its own socket and a random id, so that replies are hard to forge. One event loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/connection.h"
#include "net/connector.h"
#include "net/socket_watch.h"

namespace kvorum::dns {

struct Recursors {
  std::vector<net::SocketAddress> addresses;
  std::chrono::milliseconds timeout{0};  // of each
  bool is_shuffled = false;
};

class Recursion final : private net::ConnectionHandler {
 public:
  // Gets a reply with the query's id and question, or nothing. It may destroy the recursion.
  using Done = std::function<void(std::optional<std::string> reply)>;

  // The question of `query` has `question_bytes`. The loop calls `done` later.
  Recursion(net::EventLoop& loop, std::shared_ptr<const Recursors> recursors, std::string query,
            size_t question_bytes, bool tcp, Done done);
  ~Recursion() override;

 private:
  void ask_next();
  bool send_datagram(const net::SocketAddress& recursor);
  void receive_datagram();
  void connect(const net::SocketAddress& recursor);
  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;
  void take_reply(std::string_view reply);
  void hang_up();

  net::EventLoop& loop_;
  const std::shared_ptr<const Recursors> recursors_;
  std::string query_;
  const std::string id_;  // of the client
  const size_t question_bytes_;
  const bool tcp_;
  Done done_;
  std::vector<const net::SocketAddress*> left_;  // the last is asked next
  std::optional<std::string> reply_;
  net::Timer timer_;
  net::Connector connector_;
  net::Connection* connection_ = nullptr;
  net::Fd socket_;
  std::optional<net::SocketWatch> watch_;
};

}  // namespace kvorum::dns

// MigrationTarget: the other server of one MIGRATE. Connects to it, sends commands and collects the
// replies, without blocking the loop. Used by the loop's thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "net/address.h"
#include "net/connection.h"
#include "net/connector.h"
#include "net/event_loop.h"
#include "net/timer.h"
#include "resp/reply_parser.h"

namespace kvorum::server {

class MigrationTarget final : public net::ConnectionHandler {
 public:
  struct Requests {
    std::string bytes;
    size_t count = 0;
  };
  struct Answer {
    // For each command that was answered: the text of an error reply, otherwise empty.
    std::vector<std::string> errors;
    // An error reply that says why the other commands were not answered; empty if all were.
    std::string failure;
  };
  // The callback may destroy the target.
  using Done = std::function<void(Answer)>;

  // The target may be silent for as long as `timeout`.
  MigrationTarget(net::EventLoop& loop, std::chrono::milliseconds timeout);

  // Sends `commands` after every one of `greeting` has succeeded. `done` is called once, later.
  void call(const net::Address& address, Requests greeting, Requests commands, Done done);

  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;

 private:
  void connected(Result<net::Fd> socket);
  void send(Requests& requests);
  void replied(const resp::Value& reply);
  void time_passed();
  void end(std::string failure);
  void finish();

  net::EventLoop& loop_;
  const std::chrono::milliseconds timeout_;
  net::Connector connector_;
  net::Timer timer_;
  net::Connection* connection_ = nullptr;
  resp::ReplyParser parser_;
  Requests greeting_;
  size_t greeted_ = 0;
  Requests commands_;
  Answer answer_;
  Done done_;
};

}  // namespace kvorum::server

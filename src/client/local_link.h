// NodeLink: an HTTP client's RESP connection to its own node, over a socket pair. It connects when
// it is needed, and again after it was closed. Callbacks may call anything on it, but must not
// destroy it.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "frontend/http/backend.h"
#include "frontend/http/json.h"
#include "net/connection.h"

namespace kvorum::http {

class NodeLink final : private net::ConnectionHandler {
 public:
  using OnValue = std::function<void(const resp::Value&)>;
  using OnLost = std::function<void(std::string_view why)>;

  // `on_read` is called after input has been handled, when held_bytes() may have changed.
  NodeLink(net::EventLoop& loop, Backend& backend, net::Endpoints client, OnLost on_lost,
           std::function<void()> on_read);
  ~NodeLink() override;
  NodeLink(const NodeLink&) = delete;
  NodeLink& operator=(const NodeLink&) = delete;

  // Calls `on_reply` for each command and drops pushes. The replies together are limited in size,
  // unless a command writes: its reply may be all that is left of a value. Earlier commands must
  // have been answered.
  void call(const std::vector<Command>& commands, OnValue on_reply);
  // Calls `on_value` for everything that arrives, until the link is closed.
  void subscribe(const Command& command, OnValue on_value);
  void pause();
  void resume();
  // No callback follows.
  void close();
  // Unsent commands, and the replies of a call or a message that is not complete yet.
  size_t held_bytes() const;

 private:
  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;
  void connect(std::string_view first_bytes);
  void deliver_values(const net::Connection& connection);
  void lose(std::string_view why);

  net::EventLoop& loop_;
  Backend& backend_;
  const net::Endpoints client_;
  const OnLost on_lost_;
  const std::function<void()> on_read_;
  net::Connection* connection_ = nullptr;
  std::optional<resp::ReplyParser> parser_;
  OnValue on_value_;
  size_t replies_missing_ = 0;
  size_t reply_bytes_ = 0;
  bool writes_ = false;  // a command of the current call
  bool subscribed_ = false;
};

}  // namespace kvorum::http

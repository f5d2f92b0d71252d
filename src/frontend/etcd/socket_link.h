// SocketLink: a Link over a socket pair, on which the port is a Redis client of its own node. It
// connects when it is needed. For the port's thread; a callback must not destroy it.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/local_link.h"
#include "frontend/etcd/link.h"
#include "net/timer.h"

namespace kvorum::etcd {

class SocketLink final : public Link, private client::LocalLink::Owner {
 public:
  // `accept` serves the socket as a client, or closes it.
  // With a token, no query is sent before the node has accepted it.
  SocketLink(net::EventLoop& loop, std::function<void(net::Fd)> accept, std::string user = {},
             std::string token = {});

  bool has_logged_in() const override { return has_logged_in_; }

 private:
  struct Sent {
    std::weak_ptr<Query> query;
    size_t bytes = 0;
  };

  enum class LoginStep : uint8_t { kNeeded, kSent, kDone };

  void send(const QueryHandle& query) override;
  void connect_link(net::Fd socket) override { accept_(std::move(socket)); }
  void on_link_lost(const client::Error& error) override;
  void send_waiting();
  void log_in();
  void on_login(const resp::Value& value);
  void on_reply(const resp::Value& value);
  void fail_lost();

  const std::function<void(net::Fd)> accept_;
  const std::string user_;
  const std::string token_;
  LoginStep login_ = LoginStep::kNeeded;
  bool has_logged_in_ = false;
  // Their senders hold the arguments, so what a client has cancelled takes no memory.
  std::deque<std::weak_ptr<Query>> waiting_;
  std::deque<Sent> sent_;
  size_t sent_bytes_ = 0;
  std::deque<std::pair<std::weak_ptr<Query>, client::Error>> lost_;
  net::Timer lost_timer_;
  client::LocalLink link_;
};

}  // namespace kvorum::etcd

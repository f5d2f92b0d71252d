// LoginLink: a LocalLink that logs in whenever it connects, and that many callers can share. One
// event loop. Every call gets exactly one result, unless the link is destroyed, which a callback
// must not do.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "client/local_link.h"

namespace kvorum::client {

// How a part of a node becomes a client of that node.
struct LocalAccess {
  // Serves the socket as a client, or closes it.
  std::function<void(net::Fd)> accept;
  // HELLO 3, with the current credentials.
  std::function<Request()> hello;
};

// A Lua script whose source outlives this object.
struct Script {
  explicit Script(std::string_view lua);

  std::string_view source;
  std::string sha1;
};

class LoginLink final : private LocalLink::Owner {
 public:
  // The first error among the replies, or else the last reply, which is only valid during the call.
  using Outcome = Expected<const resp::Value*>;
  using Done = std::function<void(const Outcome&)>;

  LoginLink(net::EventLoop& loop, LocalAccess access)
      : access_(std::move(access)), link_(loop, *this) {}

  // Sends the requests without any others between them. With none, it only logs in.
  void call(std::vector<Request> requests, Done done);
  // Later calls may overtake a script that the cluster does not have yet.
  void eval(const Script& script, const Request& keys, const Request& arguments, Done done);

  void claim_replies_in(net::MemoryHolders& port) { link_.claim_replies_in(port); }
  bool is_busy() const { return !calls_.empty(); }
  void close_if_idle_since(Monotonic time);

 private:
  struct Call {
    std::vector<Request> unsent;
    size_t replies = 0;
    std::optional<Error> error;
    Done done;
  };

  void connect_link(net::Fd socket) override { access_.accept(std::move(socket)); }
  void on_link_lost(const Error& error) override;
  void on_hello(const resp::Value& reply);
  void send(Call& call);
  void on_reply(const resp::Value& reply);
  void finish_empty_calls();

  const LocalAccess access_;
  LocalLink link_;
  std::deque<Call> calls_;
  bool logged_in_ = false;
};

}  // namespace kvorum::client

// LocalLink: the transport of a front end to its own node: RESP3 over a socket pair, on one event
// loop. It connects when it is needed, and again after it was closed. Callbacks may call anything
// on it, but must not destroy it.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <span>

#include "client/error.h"
#include "client/fetch.h"
#include "net/connection.h"
#include "net/memory_holders.h"

namespace kvorum::client {

class LocalLink final : private net::ConnectionHandler {
 public:
  using OnValue = std::function<void(const resp::Value&)>;

  class Owner {
   public:
    virtual ~Owner() = default;
    // Hands the other end of the socket pair to the node.
    virtual void connect_link(net::Fd socket) = 0;
    // The link has closed while a reply or a message was expected.
    virtual void on_link_lost(const Error& error) = 0;
    // Input has been handled, so held_bytes() may have changed.
    virtual void on_link_read() {}
  };

  LocalLink(net::EventLoop& loop, Owner& owner, resp::ReplyLimits limits = {})
      : loop_(loop), owner_(owner), limits_(limits) {}
  ~LocalLink() override { close(); }
  LocalLink(const LocalLink&) = delete;
  LocalLink& operator=(const LocalLink&) = delete;

  // Sends one or more requests, and calls `on_reply` for each. Without a subscription, pushes are
  // dropped, and the input from now on is limited to `reply_bytes_max`.
  void call(std::span<const Request> requests, OnValue on_reply, size_t reply_bytes_max = SIZE_MAX);
  // Calls `on_message` for each value that is not the reply to a call, until the link is closed.
  void subscribe(const Request& request, OnValue on_message);
  // From now on, a reply claims its memory there while it arrives. If that is refused, the link is
  // lost.
  void claim_replies_in(net::MemoryHolders& port);
  void set_paused(bool paused);
  // No callback follows.
  void close();

  bool is_open() const { return connection_ != nullptr; }
  bool awaits_reply() const { return !awaited_.empty(); }
  // Only while it is open.
  Monotonic active_at() const { return connection_->active_at(); }
  // Unsent requests, and the replies of a call or a message that is not complete yet.
  size_t held_bytes() const;

 private:
  struct Awaited {
    size_t replies = 0;
    OnValue on_reply;
  };

  size_t on_input(net::Connection& connection, std::string_view input) override;
  void on_closed(net::Connection& connection, net::CloseReason reason) override;
  void send(std::span<const Request> requests);
  void deliver_values(const net::Connection& connection);
  void deliver(const net::Connection& connection, const resp::Value& value);
  void claim_partial_reply();
  void lose(ErrorKind kind, const char* message, Written written = Written::kMaybe);

  net::EventLoop& loop_;
  Owner& owner_;
  const resp::ReplyLimits limits_;
  net::Connection* connection_ = nullptr;
  std::optional<resp::ReplyParser> parser_;
  std::deque<Awaited> awaited_;
  OnValue on_message_;
  std::optional<net::MemoryClaim> claim_;
  size_t partial_bytes_ = 0;  // of the value that is arriving
  size_t reply_bytes_ = 0;
  size_t reply_bytes_max_ = SIZE_MAX;
};

}  // namespace kvorum::client

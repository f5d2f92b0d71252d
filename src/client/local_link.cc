#include "client/local_link.h"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "net/connection_set.h"
#include "resp/request_writer.h"

namespace kvorum::client {

namespace {

// Receives the last call of a connection that its link has given up. It has no state.
class Abandoned final : public net::ConnectionHandler {
 public:
  size_t on_input(net::Connection&, std::string_view input) override { return input.size(); }
  void on_closed(net::Connection&, net::CloseReason) override {}
};

}  // namespace

void LocalLink::call(std::span<const Request> requests, OnValue on_reply, size_t reply_bytes_max) {
  awaited_.push_back({requests.size(), std::move(on_reply)});
  reply_bytes_max_ = reply_bytes_max;
  send(requests);
}

void LocalLink::subscribe(const Request& request, OnValue on_message) {
  on_message_ = std::move(on_message);
  send({&request, 1});
}

void LocalLink::send(std::span<const Request> requests) {
  reply_bytes_ = 0;
  std::string first;
  std::string& out = is_open() ? connection_->out() : first;
  for (const Request& request : requests) resp::append_request(out, request);
  if (is_open()) return;
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return lose(ErrorKind::kNodeFailed, "ERR the node has run out of sockets; try again later",
                Written::kNothing);
  }
  // The node may refuse the client at once. A write after that would fail and hide its reason.
  const ssize_t sent = ::send(ends[0], first.data(), first.size(), MSG_NOSIGNAL);
  first.erase(0, static_cast<size_t>(std::max<ssize_t>(sent, 0)));
  parser_.emplace(limits_);
  connection_ = &loop_.connections().add(net::Fd(ends[0]), *this);
  if (!first.empty()) connection_->send(std::move(first));
  owner_.connect_link(net::Fd(ends[1]));
}

void LocalLink::claim_replies_in(net::MemoryHolders& port) {
  if (!claim_) claim_.emplace(port, net::MemoryClaim::Share::kAll);
}

void LocalLink::set_paused(bool paused) {
  if (is_open()) paused ? connection_->pause_reading() : connection_->resume_reading();
}

void LocalLink::close() {
  // Never destroyed, because an embedded node may still run during exit().
  static Abandoned& abandoned = *new Abandoned();
  awaited_.clear();
  on_message_ = nullptr;
  parser_.reset();
  partial_bytes_ = 0;
  if (claim_) claim_->release();
  if (!is_open()) return;
  connection_->set_handler(abandoned);
  std::exchange(connection_, nullptr)->close_now();
}

size_t LocalLink::held_bytes() const {
  if (!is_open() || !parser_) return 0;
  const size_t replies = awaits_reply() ? reply_bytes_ : 0;
  return connection_->held_bytes() + std::max(replies, parser_->buffered()) +
         parser_->values() * sizeof(resp::Value);
}

size_t LocalLink::on_input(net::Connection& connection, std::string_view input) {
  if (!on_message_) reply_bytes_ += input.size();
  if (reply_bytes_ > reply_bytes_max_) {
    lose(ErrorKind::kReplyTooLong, "the replies are too long");
  } else {
    partial_bytes_ += input.size();
    parser_->feed(input);
    deliver_values(connection);
  }
  owner_.on_link_read();
  return input.size();
}

void LocalLink::deliver_values(const net::Connection& connection) {
  while (true) {
    const Result<std::optional<resp::Value>> next = parser_->next();
    if (!next) return lose(ErrorKind::kReplyTooComplex, "a key has too many elements");
    if (!*next) return claim_partial_reply();
    partial_bytes_ = parser_->buffered();
    deliver(connection, **next);
    if (connection_ != &connection) return;
    // A parser keeps the memory of its largest reply.
    if (!awaits_reply() && parser_->buffered() == 0) parser_.emplace(limits_);
  }
}

void LocalLink::claim_partial_reply() {
  if (!claim_ || claim_->resize(partial_bytes_ + parser_->values() * sizeof(resp::Value))) return;
  lose(ErrorKind::kReplyTooLong, "the reply does not fit into the memory for clients");
}

// A callback is moved out while it runs, because it may close the link or replace itself.
void LocalLink::deliver(const net::Connection& connection, const resp::Value& value) {
  const bool is_push = value.type == resp::Value::Type::kPush;
  if (!is_push && awaits_reply()) {
    OnValue running = std::exchange(awaited_.front().on_reply, nullptr);
    const bool is_last = --awaited_.front().replies == 0;
    if (is_last) awaited_.pop_front();
    running(value);
    if (!is_last && connection_ == &connection) awaited_.front().on_reply = std::move(running);
  } else if (on_message_) {
    OnValue running = std::exchange(on_message_, nullptr);
    running(value);
    if (!on_message_ && connection_ == &connection) on_message_ = std::move(running);
  } else if (!is_push) {
    close();
  }
}

void LocalLink::on_closed(net::Connection&, net::CloseReason) {
  connection_ = nullptr;
  lose(ErrorKind::kNodeFailed,
       "UNCERTAIN the node closed the connection; check whether the commands took effect");
}

void LocalLink::lose(ErrorKind kind, const char* message, Written written) {
  const bool expected = awaits_reply() || on_message_;
  close();
  if (expected) owner_.on_link_lost({{message}, kind, written});
}

}  // namespace kvorum::client

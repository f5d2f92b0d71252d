#include "frontend/http/node_link.h"

#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "net/connection_set.h"
#include "resp/reply_writer.h"

namespace kvorum::http {

namespace {

constexpr size_t kReplyBytesMax = 8 << 20;
constexpr resp::ReplyLimits kReplyLimits{.values_max = 1 << 18};

// Receives the last call of a connection that its link has given up. It has no state.
class Abandoned final : public net::ConnectionHandler {
 public:
  size_t on_input(net::Connection&, std::string_view input) override { return input.size(); }
  void on_closed(net::Connection&, net::CloseReason) override {}
};

std::string encode_commands(const std::vector<Command>& commands) {
  std::string bytes;
  resp::ReplyWriter writer(bytes, resp::Protocol::kResp2);
  for (const Command& command : commands) {
    writer.array(command.size());
    for (const std::string& argument : command) writer.bulk(argument);
  }
  return bytes;
}

}  // namespace

NodeLink::NodeLink(net::EventLoop& loop, Backend& backend, net::Endpoints client, OnLost on_lost,
                   std::function<void()> on_read)
    : loop_(loop),
      backend_(backend),
      client_(std::move(client)),
      on_lost_(std::move(on_lost)),
      on_read_(std::move(on_read)) {}

NodeLink::~NodeLink() {
  close();
}

void NodeLink::call(const std::vector<Command>& commands, OnValue on_reply) {
  on_value_ = std::move(on_reply);
  replies_missing_ = commands.size();
  writes_ = std::ranges::any_of(commands, [&](const auto& one) { return backend_.may_write(one); });
  reply_bytes_ = 0;
  if (connection_ == nullptr) return connect(encode_commands(commands));
  connection_->send(encode_commands(commands));
}

void NodeLink::subscribe(const Command& command, OnValue on_value) {
  subscribed_ = true;
  call({command}, std::move(on_value));
}

void NodeLink::connect(std::string_view first_bytes) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return lose("ERR the node has run out of sockets; try again later");
  }
  // The node may refuse the client at once. A write after that would fail and hide its reason.
  const ssize_t sent = send(ends[0], first_bytes.data(), first_bytes.size(), MSG_NOSIGNAL);
  first_bytes.remove_prefix(static_cast<size_t>(std::max<ssize_t>(sent, 0)));
  parser_.emplace(kReplyLimits);
  connection_ = &loop_.connections().add(net::Fd(ends[0]), *this);
  if (!first_bytes.empty()) connection_->out().append(first_bytes);
  backend_.accept(net::Fd(ends[1]), client_);
}

void NodeLink::pause() {
  if (connection_ != nullptr) connection_->pause_reading();
}

void NodeLink::resume() {
  if (connection_ != nullptr) connection_->resume_reading();
}

void NodeLink::close() {
  // Never destroyed, because an embedded node may still run during exit().
  static Abandoned& abandoned = *new Abandoned();
  replies_missing_ = 0;
  subscribed_ = false;
  on_value_ = nullptr;
  parser_.reset();
  if (connection_ == nullptr) return;
  connection_->set_handler(abandoned);
  std::exchange(connection_, nullptr)->close_now();
}

size_t NodeLink::held_bytes() const {
  if (connection_ == nullptr || !parser_) return 0;
  const size_t replies = replies_missing_ > 0 ? reply_bytes_ : 0;
  return connection_->held_bytes() + std::max(replies, parser_->buffered());
}

size_t NodeLink::on_input(net::Connection& connection, std::string_view input) {
  if (!subscribed_) reply_bytes_ += input.size();
  if (reply_bytes_ > kReplyBytesMax && !writes_) {
    lose("ERR the replies are too long for HTTP; ask for less");
  } else {
    parser_->feed(input);
    deliver_values(connection);
  }
  on_read_();
  return input.size();
}

void NodeLink::deliver_values(const net::Connection& connection) {
  while (connection_ == &connection) {
    const Result<std::optional<resp::Value>> next = parser_->next();
    if (!next) return lose("ERR a reply is too complex for HTTP; ask for less");
    if (!*next) return;
    const resp::Value& value = **next;
    // A parser keeps the memory of its largest reply.
    if (parser_->buffered() == 0) parser_.emplace(kReplyLimits);
    if (!subscribed_) {
      if (value.type == resp::Value::Type::kPush) continue;
      if (replies_missing_ == 0) return close();
      --replies_missing_;
    }
    // The callback may install its successor.
    OnValue running = std::exchange(on_value_, nullptr);
    running(value);
    if (!on_value_ && replies_missing_ > 0) on_value_ = std::move(running);
  }
}

void NodeLink::on_closed(net::Connection&, net::CloseReason) {
  connection_ = nullptr;
  lose("UNCERTAIN the node closed the connection; check whether the commands took effect");
}

void NodeLink::lose(std::string_view why) {
  const bool awaited = replies_missing_ > 0;
  close();
  if (awaited) on_lost_(why);
}

}  // namespace kvorum::http

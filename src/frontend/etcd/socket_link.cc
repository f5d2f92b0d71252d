#include "frontend/etcd/socket_link.h"

#include <utility>

namespace kvorum::etcd {

namespace {

// What may be on its way to the node. Further queries wait.
constexpr size_t kSentBytesMax = 16 << 20;
constexpr size_t kBytesPerQuery = 1024;

}  // namespace

SocketLink::SocketLink(net::EventLoop& loop, std::function<void(net::Fd)> accept)
    : accept_(std::move(accept)),
      lost_timer_(loop, [this] { fail_lost(); }),
      link_(loop, *this, {.bulk_bytes_max = SIZE_MAX}) {}

void SocketLink::send(const QueryHandle& query) {
  while (!waiting_.empty() && waiting_.back().expired()) waiting_.pop_back();
  waiting_.push_back(query);
  send_waiting();
}

void SocketLink::send_waiting() {
  while (!waiting_.empty() && lost_.empty() && sent_bytes_ < kSentBytesMax) {
    const QueryHandle query = waiting_.front().lock();
    waiting_.pop_front();
    if (!query) continue;
    sent_bytes_ += sent_.emplace_back(Sent{query, query->argument.size() + kBytesPerQuery}).bytes;
    client::Request request(2);
    request[0] = query->command;
    request[1] = std::move(query->argument);
    link_.call({&request, 1}, [this](const resp::Value& value) { on_reply(value); });
  }
}

void SocketLink::on_reply(const resp::Value& value) {
  const QueryHandle query = sent_.front().query.lock();
  sent_bytes_ -= sent_.front().bytes;
  sent_.pop_front();
  if (!value.is_error()) {
    if (query) query->done(std::string_view(value.text));
  } else {
    const client::Error error = client::classify(value.text);
    // The node has turned the connection away, which answers all its queries.
    if (error.kind == client::ErrorKind::kTooManyClients) {
      link_.close();
      on_link_lost(error);
    }
    if (query) query->done(tl::unexpected(error));
  }
  send_waiting();
}

// This may happen during send(), so the queries fail later.
void SocketLink::on_link_lost(const client::Error& error) {
  for (const Sent& sent : std::exchange(sent_, {})) lost_.emplace_back(sent.query, error);
  sent_bytes_ = 0;
  lost_timer_.once({});
}

void SocketLink::fail_lost() {
  for (const auto& [weak, error] : std::exchange(lost_, {})) {
    if (const QueryHandle query = weak.lock()) query->done(tl::unexpected(error));
  }
  send_waiting();
}

}  // namespace kvorum::etcd

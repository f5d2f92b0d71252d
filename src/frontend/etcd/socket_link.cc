#include "frontend/etcd/socket_link.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "etcd/commands.h"

namespace kvorum::etcd {

namespace {

// What may be on its way to the node. Further queries wait.
constexpr size_t kSentBytesMax = 16 << 20;
constexpr size_t kBytesPerQuery = 1024;

// Whether its client may be told of a refusal, although the command may have run.
bool is_harmless(std::string_view command) {
  constexpr std::string_view kHarmless[] = {kQuickRange, kLongRange,  kQuickReadTxn, kLongReadTxn,
                                            kKeepAlive,  kTimeToLive, kLeases,       kMembers,
                                            kSummary,    kMayWatch,   kSlice};
  return std::ranges::find(kHarmless, command) != std::end(kHarmless);
}

}  // namespace

SocketLink::SocketLink(net::EventLoop& loop, std::function<void(net::Fd)> accept, std::string user,
                       std::string token)
    : accept_(std::move(accept)),
      user_(std::move(user)),
      token_(std::move(token)),
      lost_timer_(loop, [this] { fail_lost(); }),
      link_(loop, *this, {.bulk_bytes_max = SIZE_MAX}) {}

void SocketLink::send(const QueryHandle& query) {
  while (!waiting_.empty() && waiting_.back().expired()) waiting_.pop_back();
  waiting_.push_back(query);
  send_waiting();
}

void SocketLink::send_waiting() {
  while (!waiting_.empty() && lost_.empty() && sent_bytes_ < kSentBytesMax) {
    if (!token_.empty() && (login_ != LoginStep::kDone || !link_.is_open())) return log_in();
    const QueryHandle query = waiting_.front().lock();
    waiting_.pop_front();
    if (!query) continue;
    sent_bytes_ += sent_.emplace_back(Sent{query, query->argument.size() + kBytesPerQuery}).bytes;
    const size_t space = query->command.find(' ');
    client::Request request;
    request.reserve(3);
    request.emplace_back(query->command.substr(0, space));
    if (space != std::string_view::npos) request.emplace_back(query->command.substr(space + 1));
    request.push_back(std::move(query->argument));
    link_.call({&request, 1}, [this](const resp::Value& value) { on_reply(value); });
  }
}

void SocketLink::log_in() {
  if (std::exchange(login_, LoginStep::kSent) == LoginStep::kSent) return;
  const client::Request request{"AUTH", user_, token_};
  link_.call({&request, 1}, [this](const resp::Value& value) { on_login(value); });
}

void SocketLink::on_login(const resp::Value& value) {
  if (value.is_error()) {
    const client::Error refusal = client::classify(value.text);
    for (auto& [weak, error] : lost_) {
      const QueryHandle query = weak.lock();
      if (query && is_harmless(query->command)) error = refusal;
    }
    link_.close();
    return on_link_lost(refusal);
  }
  login_ = LoginStep::kDone;
  has_logged_in_ = true;
  if (!lost_.empty()) lost_timer_.once({});
  send_waiting();
}

void SocketLink::on_reply(const resp::Value& value) {
  const QueryHandle query = sent_.front().query.lock();
  sent_bytes_ -= sent_.front().bytes;
  sent_.pop_front();
  if (!value.is_error()) {
    if (query) query->done(std::string_view(value.text));
  } else {
    client::Error error = client::classify(value.text);
    if (error.kind == client::ErrorKind::kUnauthenticated && !token_.empty()) {
      error.kind = client::ErrorKind::kWrongPassword;  // the token has lapsed
      if (login_ == LoginStep::kDone) login_ = LoginStep::kNeeded;
    }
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
  const LoginStep step = std::exchange(login_, LoginStep::kNeeded);
  // The node ends the links of a deleted user. A new login tells whether that was why.
  if (step == LoginStep::kDone && error.kind == client::ErrorKind::kNodeFailed) return log_in();
  if (step == LoginStep::kSent) {
    for (const auto& query : std::exchange(waiting_, {})) lost_.emplace_back(query, error);
  }
  lost_timer_.once({});
}

void SocketLink::fail_lost() {
  for (const auto& [weak, error] : std::exchange(lost_, {})) {
    if (const QueryHandle query = weak.lock()) query->done(tl::unexpected(error));
  }
  send_waiting();
}

}  // namespace kvorum::etcd

#include "server/client/cluster/subscriber_reports.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "net/connection.h"
#include "server/client/delivery/message_exchange.h"
#include "server/client/loops.h"

namespace kvorum::server {

namespace {

// How long a confirmation waits for a report, and the loop after one that has failed.
constexpr std::chrono::seconds kReportTimeout{2};
constexpr size_t kReportWriteBytesMax = 256 << 10;
// No channel is longer, whatever storage.max_key_bytes says.
constexpr size_t kReportedNameBytesMax = 1 << 20;
// With more changes than this besides the topics that exist, it is cheaper to report everything.
constexpr size_t kSpareChangesMax = 10'000;

std::string topic_of(const Subscription& subscription) {
  const command::TopicKind kind =
      subscription.kind == SubscriptionKind::kPattern
          ? command::TopicKind::kPattern
          : command::channel_kind(subscription.kind == SubscriptionKind::kShardChannel);
  return command::topic_of(kind, subscription.name);
}

// Messages wait behind a confirmation. Confirming early is better than closing the connection.
size_t held_bytes_max(const OutputBufferLimit& limit) {
  constexpr uint64_t kHeldBytesMax = 8 << 20;
  return limit.hard_bytes == 0 ? kHeldBytesMax
                               : std::min<uint64_t>(kHeldBytesMax, limit.hard_bytes / 4);
}

}  // namespace

SubscriberReports::SubscriberReports(LoopContext& loop, OwnWrites& writes,
                                     ScatterGather& scatter_gather)
    : loop_(loop),
      writes_(writes),
      scatter_gather_(scatter_gather),
      self_{loop.node.identity.node, loop.node.identity.run, loop.number} {}

void SubscriberReports::count(const Subscription& subscription, bool added,
                              const OutputBufferLimit& limit) {
  if (subscription.name.size() > kReportedNameBytesMax) return;
  std::string topic = topic_of(subscription);
  if (added ? ++counts_[topic] == 1 : --counts_[topic] == 0) {
    if (!added) counts_.erase(topic);
    loop_.loops.messages().post_topic(topic, added);
  }
  if (registered_) changed_.insert(std::move(topic));
  if (changed_.size() > counts_.size() + kSpareChangesMax) {
    registered_ = false;
    changed_.clear();
  }
  loop_.events.look_again();
  Session& session = *subscription.session;
  if (session.subscriptions.awaited_report == SessionSubscriptions::Report::kNext || !can_write() ||
      overdue())
    return;
  if (session.subscriptions.awaited_report == SessionSubscriptions::Report::kInFlight) {
    covered_bytes_[session.id] = session.connection->withheld_bytes();
  }
  session.subscriptions.awaited_report = SessionSubscriptions::Report::kNext;
  session.connection->hold_output(held_bytes_max(limit));
  waiting_.push_back(session.reference());
}

bool SubscriberReports::can_write() const {
  const replica::NodeState& state = loop_.node.state;
  return !state.joining() && state.leader_id.load() != 0 && !state.refuses_writes() &&
         !state.loading.active() && !(failed_ && loop_.request_time() < began_ + kReportTimeout);
}

bool SubscriberReports::overdue() const {
  return in_flight_ && loop_.request_time() >= began_ + kReportTimeout;
}

void SubscriberReports::finish_turn(const std::vector<command::Reporter>& reporters) {
  if (!ever_reported_ && counts_.empty() && waiting_.empty()) return;
  if (!can_write() || overdue()) {
    release(reported_);
    return release(waiting_);
  }
  if (in_flight_) return;
  // A leader that has not heard from this node has removed it.
  registered_ &= std::ranges::find(reporters, self_) != reporters.end();
  if (!registered_ || !changed_.empty()) begin_report();
}

void SubscriberReports::begin_report() {
  in_flight_ = ever_reported_ = true;
  failed_ = false;
  began_ = loop_.request_time();
  reported_ = std::exchange(waiting_, {});
  for (const SessionReference& reference : reported_) {
    Session* session = loop_.sessions.find(reference);
    if (session != nullptr)
      session->subscriptions.awaited_report = SessionSubscriptions::Report::kInFlight;
  }
  if (!std::exchange(registered_, true)) {
    for (const auto& [topic, count] : counts_) changed_.insert(changed_.end(), topic);
    ++unanswered_writes_;
    writes_.send({"reporter", "ADD", self_.encoded()},
                 [this](std::string_view reply) { logged(reply.starts_with('+')); });
  }
  while (!changed_.empty()) send_counts();
  open_parts_ = 1;
  // After a flush, the other members know a replica's topics, and no clock can hide a message.
  if (MessageExchange& exchange = loop_.loops.messages(); exchange.orders()) {
    ++open_parts_;
    exchange.post_flush(loop_.number, false, [this] { end_part(); });
  }
}

void SubscriberReports::send_counts() {
  std::vector<std::string> words{"reportcounts", self_.encoded()};
  for (size_t bytes = 0; !changed_.empty() && bytes < kReportWriteBytesMax;) {
    words.push_back(std::move(changed_.extract(changed_.begin()).value()));
    bytes += 2 * sizeof(std::string) + words.back().size();
    const auto found = counts_.find(words.back());
    words.push_back(std::to_string(found == counts_.end() ? 0 : found->second));
  }
  ++unanswered_writes_;
  writes_.send(words, [this](std::string_view reply) { logged(reply.starts_with(":1")); });
}

void SubscriberReports::logged(bool accepted) {
  failed_ |= !accepted;
  if (--unanswered_writes_ > 0) return;
  if (failed_) {
    registered_ = false;
    changed_.clear();
    return end_part();
  }
  scatter_gather_.ask_others(
      {query::kApplied, std::to_string(loop_.node.state.applied_index.load())},
      [this](const QueryWords&) { end_part(); });
}

void SubscriberReports::end_part() {
  if (--open_parts_ > 0) return;
  in_flight_ = false;
  release(reported_);
}

void SubscriberReports::release(std::vector<SessionReference>& sessions) {
  for (const SessionReference& reference : std::exchange(sessions, {})) {
    Session* session = loop_.sessions.find(reference);
    const auto covered = covered_bytes_.extract(reference.session_id);
    if (session == nullptr) continue;
    if (covered) {
      session->connection->release_output(covered.mapped());
      continue;
    }
    session->subscriptions.awaited_report = SessionSubscriptions::Report::kNone;
    session->connection->release_output();
    session->resume(loop_.now());
  }
}

}  // namespace kvorum::server

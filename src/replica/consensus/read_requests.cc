#include "replica/consensus/read_requests.h"

#include <algorithm>
#include <utility>

namespace kvorum::replica {

void ReadRequests::ask(std::optional<uint32_t> loop, uint64_t context, bool lease) {
  const uint64_t core_context = ++last_read_context_;
  pending_reads_.push_back({core_context, loop, context, lease, clock_.monotonic(), ticks_.now()});
  core_.read_index(core_context, lease);
}

void ReadRequests::answer(uint64_t core_context, bool granted, raft::Index index) {
  auto found = std::find_if(
      pending_reads_.begin(), pending_reads_.end(),
      [core_context](const PendingRead& read) { return read.core_context == core_context; });
  if (found == pending_reads_.end()) return;
  const PendingRead read = *found;
  pending_reads_.erase(found);
  index = with_grace(index);
  if (granted && !freshness_) freshness_ = {index, read.asked};
  // Before the entries that have arrived with this answer are applied, which may change the users.
  if (granted && index.value() <= state_.applied_index.load()) {
    state_.users.note_current(state_.shared_version.load(), read.asked);
  }
  if (!read.loop) return;
  clients_.read_granted(*read.loop, read.context, granted, index);
  const bool has_time = state_.applied_index.load() >= state_.cluster_time.valid_from();
  if (granted && read.lease && has_time) polls_.granted(*read.loop, read.context, index);
}

// A read needs the time, and so the entry from which the time applies.
raft::Index ReadRequests::with_grace(raft::Index index) const {
  const uint64_t valid_from = state_.cluster_time.valid_from();
  return valid_from == PublishedTime::kUndecided ? index : std::max(index, raft::Index(valid_from));
}

void ReadRequests::linked(raft::NodeId peer) {
  if (peer == core_.leader()) ask_again(0);
}

// A request or its answer may be lost, and the core gives up only after an election timeout, which
// can be longer than clients wait. Both requests stay open, and the first answer counts.
void ReadRequests::ask_again(uint64_t waited_ticks_min) {
  if (core_.role() == raft::Role::kLeader || core_.leader() == raft::kNoNode) return;
  for (PendingRead& read : pending_reads_) {
    if (!read.loop || ticks_.now() - read.sent_tick < waited_ticks_min) continue;
    read.sent_tick = ticks_.now();
    core_.read_index(read.core_context, read.lease);
  }
}

void ReadRequests::tick() {
  ask_again(ticks_.of(options_.resend));
  ask_for_freshness();
}

// Finds out how current this node is, for MAXSTALE. Only the answer to a question of this node
// proves the maximum age of its state: a message from the leader may have been delayed for any
// length of time.
void ReadRequests::ask_for_freshness() {
  const bool lease = state_.lease_until_ns.load(std::memory_order_relaxed) != 0;
  if (lease || freshness_ || core_.leader() == raft::kNoNode) return;
  if (ticks_.now() - freshness_asked_tick_ < ticks_.of(options_.freshness_interval)) return;
  freshness_asked_tick_ = ticks_.now();
  ask(std::nullopt, 0, true);
}

std::optional<Monotonic> ReadRequests::take_freshness() {
  if (!freshness_ || state_.applied_index.load() < freshness_->index.value()) return std::nullopt;
  return std::exchange(freshness_, std::nullopt)->asked;
}

// The follower's state may still have keys that this leader's clients saw expire, so the reply
// carries the leader's time.
void ReadRequests::add_time(raft::Envelope& envelope) {
  auto* reply = std::get_if<raft::ReadIndexReply>(&envelope.message);
  if (reply == nullptr || !reply->granted || !time_.known()) return;
  reply->time = time_.now();
  reply->index = with_grace(reply->index);
}

void ReadRequests::take_time(const raft::Envelope& envelope) {
  const auto* reply = std::get_if<raft::ReadIndexReply>(&envelope.message);
  if (reply == nullptr || reply->time == 0) return;
  if (envelope.from != core_.leader() || envelope.term != core_.term()) return;
  PublishedTime& published = state_.cluster_time;
  published.set_valid_from(std::min(published.valid_from(), reply->index.value()));
  time_.follow(reply->time);
}

}  // namespace kvorum::replica

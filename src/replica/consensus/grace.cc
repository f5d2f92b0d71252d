#include "replica/consensus/grace.h"

#include <algorithm>
#include <utility>

#include "command/batch.h"
#include "state/collection/due_work.h"

namespace kvorum::replica {

namespace {

// A transfer of leadership is no outage, and neither is a leader's short delay.
constexpr std::chrono::milliseconds kLeaderlessOutageMin{250};
constexpr std::chrono::seconds kStalledOutageMin{1};
// A client that doubles its pauses may return this much later than the cluster.
constexpr int kGracePerOutage = 2;

}  // namespace

void Grace::advance() {
  if (options_.grace.count() == 0) return;
  if (std::exchange(term_, core_.term()) != core_.term()) {
    state_.cluster_time.set_valid_from(PublishedTime::kUndecided);
  }
  if (core_.role() == raft::Role::kLeader) {
    if (time_.known()) lead(ticks_.due_at(ticks_.now()));
  } else if (const Monotonic current(state_.up_to_date_ns.load()); current.count() != 0) {
    available_at_ = std::max(available_at_.value_or(current), current);
  }
}

// A leader that still replays its log, or cannot write to it, serves nobody. If that takes long, a
// second entry follows.
void Grace::lead(Monotonic now) {
  if (std::exchange(led_term_, term_) != term_) {
    const Monotonic outage = outage_before(now);
    const bool needed = outage >= kLeaderlessOutageMin;
    const bool proposed = needed && propose(outage);
    state_.cluster_time.set_valid_from(proposed ? proposed_.value() : 0);
    pending_.reset();
    available_at_ = needed && !proposed ? now - outage : now;
  } else if (order_.known() && !state_.log_blocked.load(std::memory_order_relaxed)) {
    const Monotonic stall = now - available_at_.value_or(now);
    const bool needed = stall >= kStalledOutageMin;
    if (needed && !propose(stall)) return;
    if (needed) state_.cluster_time.set_valid_from(proposed_.value());
    available_at_ = now;
    watch_commits(now);
    // After a start, heartbeats through Consul's API wait until that port has read the registry.
    const bool runs_out =
        now - proposed_at_ >= std::max<Monotonic>(options_.grace / 4, kLeaderlessOutageMin);
    if (runs_out && state_.consul_loading.load() &&
        state_.applied_index.load() >= proposed_.value()) {
      propose(options_.grace);
    }
  }
}

// While the disks hang, clients wait for their last renewal, and expiries line up in the log. So
// the grace must be logged during the stall. Reads do not wait for it, because they need no disk.
void Grace::watch_commits(Monotonic now) {
  if (pending_ && pending_->index <= core_.commit_index()) pending_.reset();
  if (!pending_) {
    const raft::Index last = core_.last_index();
    if (last <= core_.commit_index() || last == proposed_) return;
    pending_ = {last, now, now + kStalledOutageMin};
  }
  const Monotonic stall = now - pending_->since;
  if (now < pending_->next_grace || !propose(stall)) return;
  pending_->next_grace = now + std::max<Monotonic>(length_for(stall) / 2, kLeaderlessOutageMin);
}

// The previous leader may have ended a long outage only for a moment. Overdue keys reveal that.
Monotonic Grace::outage_before(Monotonic now) const {
  if (!available_at_) return options_.grace + kLeaderlessOutageMin;
  const UnixMillis first = state_.first_deadline.load(std::memory_order_relaxed);
  const UnixMillis time = time_.now();
  const uint64_t overdue_ms = first > command::kLongAgo && first < time ? time - first : 0;
  const auto overdue = std::min(std::chrono::milliseconds(overdue_ms), options_.grace);
  return std::max<Monotonic>(now - *available_at_, overdue);
}

Monotonic Grace::length_for(Monotonic outage) const {
  return std::min<Monotonic>(options_.grace, kGracePerOutage * outage);
}

bool Grace::propose(Monotonic outage) {
  const Monotonic length = length_for(outage);
  command::BatchBuilder batch(options_.value_bytes_max);
  for (const std::string& prefix : options_.grace_prefixes) {
    batch.add_grace(prefix, static_cast<uint32_t>(length / std::chrono::milliseconds(1)));
  }
  const auto id = core_.propose(batch.take(), time_.now());
  if (!id) return false;
  proposed_ = id->index;
  proposed_at_ = ticks_.due_at(ticks_.now());
  return true;
}

}  // namespace kvorum::replica

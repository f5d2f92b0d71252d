#include "replica/consensus/status_publisher.h"

#include <algorithm>
#include <optional>

namespace kvorum::replica {

void StatusPublisher::publish() {
  // The first entry of this term also commits the entries that earlier leaders acknowledged. A read
  // under the lease must see them applied.
  if (!core_.leader_ready()) {
    ready_at_ = {};
  } else if (ready_at_ == raft::Index()) {
    ready_at_ = core_.commit_index();
  }
  const bool caught_up =
      core_.leader_ready() && time_.known() &&
      state_.applied_index.load() >= std::max(ready_at_.value(), state_.cluster_time.valid_from());
  // The lease is counted in ticks from the sending of a round, so it never lasts longer than it
  // would on the clock itself.
  Monotonic lease_until{0};
  if (uint32_t left = core_.lease_ticks_left(); left > 0 && caught_up) {
    lease_until = ticks_.due_at(ticks_.now() + left);
  }
  // This thread may have been paused since the lease was checked.
  const Monotonic now = clock_.monotonic();
  if (now < lease_until && state_.applied_index.load() >= core_.commit_index().value()) {
    state_.up_to_date_ns.store(now.count(), std::memory_order_relaxed);
    state_.users.note_current(state_.shared_version.load(), now);
  } else if (const std::optional<Monotonic> fresh_at = reads_.take_freshness()) {
    // The answer to an earlier request may arrive later.
    const int64_t known = state_.up_to_date_ns.load(std::memory_order_relaxed);
    state_.up_to_date_ns.store(std::max(known, fresh_at->count()), std::memory_order_relaxed);
    state_.users.note_current(state_.shared_version.load(), *fresh_at);
  }
  // Stored before the lease, so that a thread that sees the lease also sees what was committed.
  state_.commit_index.store(core_.commit_index().value());
  const bool alone = caught_up && core_.configuration().members.size() == 1 &&
                     state_.applied_index.load() >= core_.configuration_index().value();
  state_.alone.store(alone);
  state_.lease_until_ns.store(lease_until.count());
  state_.leader_id.store(core_.leader().value(), std::memory_order_relaxed);
  const bool leads = core_.role() == raft::Role::kLeader;
  state_.leader.store(leads, std::memory_order_relaxed);
  state_.leads_pending_batches.store(leads && writes_.has_pending(), std::memory_order_relaxed);
  state_.term.store(core_.term().value(), std::memory_order_relaxed);
  const bool transfers = core_.transfer_target() != raft::kNoNode;
  state_.leads_term.store(leads && !transfers ? core_.term().value() : 0);
  state_.catch_up_index.store(core_.needed_from().value_or(raft::Index()).value(),
                              std::memory_order_relaxed);
  state_.level_held_back_by.store(administration_.level_held_back_by().value(),
                                  std::memory_order_relaxed);
}

}  // namespace kvorum::replica

#include "replica/consensus/leader_maintenance.h"

#include <algorithm>

#include "command/batch.h"
#include "state/history_recorder.h"

namespace kvorum::replica {

// The limits of the event history and of the space are decided before the first write of the term.
void LeaderMaintenance::begin_to_lead() {
  if (led_term_ == core_.term() || !core_.leader_ready() || !order_.known() || !time_.known() ||
      !core_.configuration().level.is_served()) {
    return;
  }
  led_term_ = core_.term();
  propose();
}

// Expiry and changes of the event history are entries in the log, so only a leader proposes them,
// one entry at a time. They continue when the disk is nearly full, because they free space.
void LeaderMaintenance::propose() {
  if (in_flight_ || !order_.known() || !time_.known() || !core_.leader_ready() ||
      state_.log_blocked.load() || state_.read_only.load()) {
    return;
  }
  const UnixMillis now = time_.now();
  command::BatchBuilder batch(options_.value_bytes_max);
  const uint64_t history_bytes_max =
      std::min(options_.history_bytes_max, state_.history_bytes_allowed.load());
  const bool has_policy = history_.max_bytes != 0 || history_.max_age_ms != 0;
  const bool waits_for_level = !has_policy && options_.replaces_redis &&
                               !core_.configuration().level.has_versioned_prefixes();
  if (!waits_for_level && (history_.max_bytes != history_bytes_max ||
                           history_.max_age_ms != options_.history_age_max_ms)) {
    batch.add_history_policy(history_bytes_max, options_.history_age_max_ms);
  }
  const std::optional<command::SpaceBudget> budget = space_.due();
  if (budget) batch.add_space_budget(budget->limit, budget->spare);
  if (has_due() || command::history_due(history_, now)) {
    batch.add_expire_due(options_.expire_batch_max);
  }
  if (batch.empty()) return;
  auto id = core_.propose(batch.take(), now);
  if (!id) return;
  in_flight_ = *id;
  if (budget) space_.proposed(*budget);
}

// Returns whether there are due keys that the log has not removed yet.
bool LeaderMaintenance::has_due() const {
  const UnixMillis first = state_.first_deadline.load(std::memory_order_relaxed);
  return first != 0 && first <= time_.now();
}

void LeaderMaintenance::leader_changed() {
  if (core_.role() != raft::Role::kLeader) in_flight_.reset();
}

}  // namespace kvorum::replica

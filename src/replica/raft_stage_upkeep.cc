// The part of the raft stage that has due keys removed and the event history trimmed.
#include <algorithm>

#include "base/feature_level.h"
#include "command/batch.h"
#include "replica/raft_stage.h"
#include "state/history.h"

namespace kvorum::replica {

// Expiry and changes of the event history are entries in the log, so only a leader proposes them,
// one entry at a time. They continue when the disk is nearly full, because they free space.
void RaftStage::propose_upkeep() {
  if (upkeep_in_flight_ || !order_.known() || !time_.known() || !core_.leader_ready() ||
      state_.log_blocked.load()) {
    return;
  }
  const UnixMillis now = time_.now();
  command::BatchBuilder batch(options_.value_bytes_max);
  const uint64_t history_bytes_max =
      std::min(options_.history_bytes_max, state_.history_bytes_allowed.load());
  if (history_.max_bytes != history_bytes_max ||
      history_.max_age_ms != options_.history_age_max_ms) {
    batch.add_history_policy(history_bytes_max, options_.history_age_max_ms);
  }
  if (has_due() || command::history_due(history_, now)) {
    batch.add_expire_due(options_.expire_batch_max);
  }
  if (batch.empty()) return;
  auto id = core_.propose(batch.take(), now);
  if (!id) return;
  upkeep_in_flight_ = *id;
}

// Returns whether there are due keys that the log has not removed yet.
bool RaftStage::has_due() const {
  const UnixMillis first = state_.first_deadline.load(std::memory_order_relaxed);
  return first != 0 && first <= time_.now();
}

// The follower's state may still have keys that this leader's clients saw expire, so the reply
// carries the leader's time. Older versions expect a note, which may be lost.
void RaftStage::add_time(raft::Envelope& envelope) {
  auto* reply = std::get_if<raft::ReadIndexReply>(&envelope.message);
  if (reply == nullptr || !reply->granted || !time_.known()) return;
  if (core_.configuration().level >= kReadsCarryTime) {
    reply->time = time_.now();
  } else {
    time_.tell(envelope.to);
  }
}

void RaftStage::take_time(const raft::Envelope& envelope) {
  const auto* reply = std::get_if<raft::ReadIndexReply>(&envelope.message);
  if (reply == nullptr || reply->time == 0) return;
  if (envelope.from == core_.leader() && envelope.term == core_.term()) time_.follow(reply->time);
}

}  // namespace kvorum::replica

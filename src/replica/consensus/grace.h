// Grace: after an outage, the leader's first entry gives registrations time to renew. Reads judge
// deadlines by the log alone until they see that entry, so no registration looks expired before it.
// Owned by the raft stage.
#pragma once

#include <optional>

#include "replica/consensus/batch_order.h"
#include "replica/consensus/cluster_time.h"
#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class Grace : private ActingPart {
 public:
  Grace(const StageContext& stage, const ClusterTime& time, const BatchOrder& order)
      : ActingPart(stage), time_(time), order_(order) {}

  // Call this after anything that may change the term, the role or the time, before any proposal.
  void advance();

 private:
  // An entry that is not committed yet.
  struct Pending {
    raft::Index index;
    Monotonic since;
    Monotonic next_grace;
  };

  void lead(Monotonic now);
  void watch_commits(Monotonic now);
  Monotonic outage_before(Monotonic now) const;
  Monotonic length_for(Monotonic outage) const;
  bool propose(Monotonic outage);

  const ClusterTime& time_;
  const BatchOrder& order_;

  raft::Term term_;
  raft::Term led_term_;
  // When clients could last renew, as far as this node knows. Nothing: before its start.
  std::optional<Monotonic> available_at_;
  raft::Index proposed_;  // the last grace
  Monotonic proposed_at_{0};
  std::optional<Pending> pending_;
};

}  // namespace kvorum::replica

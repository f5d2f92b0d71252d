// StatusPublisher: writes the core's role, commit index and lease to NodeState, where all threads
// read them. A lease is only published if reads under it see every acknowledged write. Owned by the
// raft stage.
#pragma once

#include "replica/consensus/cluster_time.h"
#include "replica/consensus/read_requests.h"
#include "replica/consensus/stage_part.h"
#include "replica/consensus/writes.h"
#include "replica/members/administration.h"

namespace kvorum::replica {

class StatusPublisher : private ReadingPart {
 public:
  StatusPublisher(const StageContext& stage, const ClusterTime& time, const Writes& writes,
                  ReadRequests& reads, const Administration& administration)
      : ReadingPart(stage),
        time_(time),
        writes_(writes),
        reads_(reads),
        administration_(administration) {}

  void publish();

 private:
  const ClusterTime& time_;
  const Writes& writes_;
  ReadRequests& reads_;
  const Administration& administration_;

  raft::Index ready_at_;  // the commit index when this leader became ready; 0: not yet
};

}  // namespace kvorum::replica

// LeaderMaintenance: a leader's own entries, which remove due keys, trim the event history and set
// the space budget. At most one is uncommitted at a time. Owned by the raft stage.
#pragma once

#include <optional>

#include "replica/consensus/batch_order.h"
#include "replica/consensus/cluster_time.h"
#include "replica/consensus/space_reports.h"
#include "replica/consensus/stage_part.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class LeaderMaintenance : private ActingPart {
 public:
  LeaderMaintenance(const StageContext& stage, const ClusterTime& time, const BatchOrder& order,
                    SpaceReports& space)
      : ActingPart(stage), time_(time), order_(order), space_(space) {}

  // Proposes an entry if one is needed and allowed.
  void propose();
  // The same, but only once in a term. Must be called before any writes are proposed.
  void begin_to_lead();

  void leader_changed();
  void committed(raft::Index index) {
    if (in_flight_ && in_flight_->index <= index) in_flight_.reset();
  }
  void applied(const storage::HistoryState& history) { history_ = history; }

 private:
  bool has_due() const;

  const ClusterTime& time_;
  const BatchOrder& order_;
  SpaceReports& space_;

  std::optional<raft::EntryId> in_flight_;
  raft::Term led_term_;  // the newest term in which this node was ready to lead
  storage::HistoryState history_;
};

}  // namespace kvorum::replica

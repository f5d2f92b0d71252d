// DiskHandover: a leader whose disk is full, damaged or much slower than the others' hands over to
// a voter with a good one. For this purpose every member regularly tells the leader about its disk,
// in one-way notes. Owned by the raft stage.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class DiskHandover : private ActingPart {
 public:
  explicit DiskHandover(const StageContext& stage) : ActingPart(stage) {}
  // Returns false if the note is about something else.
  //   note = "disk" ("free" | "full")     "full" also stands for a damaged or wrong store
  //        | "disk" "marginal"            free, but see NodeState::disk_marginal
  //        | "disk-sync" microseconds     how long its recent syncs took
  //        | "disk" "refuses"             from a leader whose disk is full
  void heard(raft::NodeId from, const Note& note, Monotonic now);
  // Called often: tells the leader, or hands over.
  void advance(Monotonic now);
  // For the leader: whether the member has just reported an intact store on a disk with room.
  bool is_fit(raft::NodeId member) const { return good_.contains(member); }
  // See NodeState::additions_stop.
  bool additions_stop() const { return additions_stop_; }

 private:
  struct GoodDisk {
    Monotonic reported_at{0};
    std::optional<Monotonic> sync_time = {};
    bool is_marginal = false;
  };

  bool is_unfit() const;
  // True if a period with syncs has ended.
  bool measure(Monotonic now);
  void tell_leader(Monotonic now);
  void tell_followers(Monotonic now);
  void judge_additions(Monotonic now);
  bool is_much_faster(raft::NodeId member) const;
  void judge_speed(Monotonic now);
  bool hand_over(Monotonic now, const std::string& reason, bool to_faster);

  std::map<raft::NodeId, GoodDisk> good_;
  // The last note: its receiver, its content and its time.
  raft::NodeId told_;
  bool told_unfit_ = false;
  Monotonic told_at_{0};

  Monotonic had_room_at_{0};
  Monotonic tried_at_{0};  // when a handover was last attempted

  bool additions_stop_ = false;
  Monotonic leader_refuses_until_{0};
  Monotonic leader_seen_at_{0};  // or the first look

  // At the end of the last period.
  Monotonic measured_at_{0};
  uint64_t syncs_ = 0;
  uint64_t sync_ns_ = 0;
  std::optional<Monotonic> sync_time_;  // the mean of the last period that had syncs
  int slow_periods_ = 0;                // in a row
  Monotonic counts_as_slow_until_{0};
};

}  // namespace kvorum::replica

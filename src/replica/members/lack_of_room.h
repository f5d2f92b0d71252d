// LackOfRoom: brings back a follower that is stuck for lack of disk space, although the cluster's
// data would fit on its disk. Its own old data are in the way, of the log's next entries, of a
// checkpoint or of a snapshot. So it gives up its store, and is rebuilt like a damaged member
// (Divergence). It keeps its term, its vote and the end of its log.
//
// That must not leave any entry on fewer disks than a majority. So the leader first confirms that
// a majority of intact voters has all that the follower has. Owned by the raft stage.
#pragma once

#include <functional>
#include <string_view>

#include "replica/consensus/stage_part.h"
#include "replica/members/disk_handover.h"
#include "replica/members/divergence.h"

namespace kvorum::replica {

// What PeerGateway::diverged() gets from a node that gives up its store.
inline constexpr std::string_view kLacksRoom = "its disk has no room for the cluster's data";

// The last entry that a majority of the voters has. Only the leader counts, and the members for
// which `counts` is true. 0 while the voters change.
raft::Index held_by_majority(const raft::CoreStatus& leader,
                             const std::function<bool(raft::NodeId)>& counts);

class LackOfRoom : private ReadingPart {
 public:
  LackOfRoom(const StageContext& stage, const DiskHandover& disks, const Divergence& divergence)
      : ReadingPart(stage), disks_(disks), divergence_(divergence) {}

  // Returns false if the note is about something else.
  //   note = "stuck" applied              to the leader: I lack room, and store no later entries
  //        | "spare" applied held bytes   the answer, if there are any: a majority without you has
  //                                       those up to `held`, and my store has this size
  void heard(raft::NodeId from, const Note& note);
  void tick();

 private:
  uint64_t progress() const;
  bool is_stuck() const;
  void answer(raft::NodeId member, raft::Index applied);
  void consider(raft::Index held, uint64_t leader_bytes);

  const DiskHandover& disks_;
  const Divergence& divergence_;

  uint64_t progress_ = 0;  // where this node may be stuck
  uint64_t next_question_tick_ = 0;
  bool awaits_answer_ = false;
  int good_answers_ = 0;  // in a row
};

}  // namespace kvorum::replica

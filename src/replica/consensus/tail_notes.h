// TailNotes: a leader tells its members which entries all of them have. A follower keeps entries in
// memory only for a peer that may lack them if the follower comes to lead. Owned by the raft stage.
#pragma once

#include <cstdint>

#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class TailNotes : private ActingPart {
 public:
  explicit TailNotes(const StageContext& stage) : ActingPart(stage) {}

  //   note = "everywhere" index
  void heard(const Note& note);
  void tick();

 private:
  raft::Index told_;
  uint64_t told_at_bytes_ = 0;  // NodeState::wal_appended_bytes
  raft::Index untold_until_;    // the end of the log at that time
};

}  // namespace kvorum::replica

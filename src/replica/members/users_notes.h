// UsersNotes: a leader tells all members its users version (command/acl/user_versions.h). So a
// member that is catching up knows when its own users are outdated. Owned by the raft stage.
#pragma once

#include <cstdint>

#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class UsersNotes : private ReadingPart {
 public:
  explicit UsersNotes(const StageContext& stage) : ReadingPart(stage) {}

  //   note = "users" version
  void heard(const Note& note);
  void linked(raft::NodeId member);
  // Called at the end of each round of the stage.
  void advance();

 private:
  void tell(raft::NodeId member, uint64_t version);

  uint64_t heard_ = 0;
  uint64_t told_ = 0;
  uint64_t repeat_tick_ = 0;
};

}  // namespace kvorum::replica

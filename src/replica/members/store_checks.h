// StoreChecks: the part of RAFT CHECK that has every member scrub its store. The comparison of the
// members cannot show damage, because it mostly reads from memory. Members that do not answer, such
// as older versions, are left out. Owned by the raft stage.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "replica/consensus/stage_part.h"
#include "replica/members/administration.h"

namespace kvorum::replica {

class StoreChecks : private ReadingPart {
 public:
  // Checks are numbered after `incarnation`, so that they differ from those of earlier runs.
  StoreChecks(const StageContext& stage, uint64_t incarnation)
      : ReadingPart(stage), scrub_(state_.scrub), last_check_(incarnation) {}

  // Calls `done` once the stores are known to be intact, or with an error. Only then may they be
  // compared, because reading a damaged page would end a member. It waits as long as they read.
  void begin(AdminDone done);
  // An answer also counts for earlier checks.
  //   note = "scrub" check | "scrubbed" check ("running" | "intact" | "damaged" | "unknown")
  void heard(raft::NodeId from, const Note& note);
  void tick();

 private:
  struct Check {
    AdminDone done;
    uint64_t unheard_until_tick = 0;
    std::set<raft::NodeId> unheard = {};
    std::map<raft::NodeId, uint64_t> awaited = {};  // members, and when they count as gone
  };
  // The newest check of a member that has asked this one.
  struct Asker {
    uint64_t check = 0;
    uint64_t request = 0;  // of ScrubState
    bool answered = false;
    uint64_t stalls_at_tick = 0;  // unless the scrub reads on
  };

  void ask();
  void answer(raft::NodeId member, Asker& asker);
  void answered(raft::NodeId member, uint64_t newest, std::string_view result);
  void send(raft::NodeId to, Note note);
  static void end(Check& check, bool ok, std::string text);

  ScrubState& scrub_;
  uint64_t last_check_;
  uint64_t pages_read_ = 0;
  uint64_t next_question_tick_ = 0;
  std::map<uint64_t, Check> checks_;
  std::map<raft::NodeId, Asker> askers_;
};

}  // namespace kvorum::replica

// SpaceReports: every voter tells its leader up to which space budget (state/space_budget.h) its
// disk has room, and the leader finds the budget that a majority could store. A report is a limit
// for SpaceBudget::used, so it stays right however late it arrives. Owned by the raft stage.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "replica/consensus/stage_part.h"
#include "state/space_budget.h"

namespace kvorum::replica {

// The highest limits that a majority of `voters` can store. Nothing if too few have reported.
using RoomReports = std::map<raft::NodeId, command::SpaceBudget>;
std::optional<command::SpaceBudget> budget_of_majority(const RoomReports& reports,
                                                       std::span<const raft::NodeId> voters);
// Whether the difference is worth an entry or a report, now that `used` is reached.
bool differs_much(command::SpaceBudget one, command::SpaceBudget other, uint64_t used);

class SpaceReports : private ReadingPart {
 public:
  explicit SpaceReports(const StageContext& stage) : ReadingPart(stage) {}

  // Returns false if the note is about something else.
  //   note = "disk-room" limit spare lacking
  // The limit is empty if the voter has applied nothing since its start, as while it has no room
  // for a snapshot.
  void heard(raft::NodeId from, const Note& note);
  void leader_changed();
  void tick();

  // For a leader: the budget that it should log now, if any.
  std::optional<command::SpaceBudget> due();
  void proposed(const command::SpaceBudget& budget) { told_ = budget; }

 private:
  struct Report {
    std::optional<command::SpaceBudget> budget;
    uint64_t lacking = 0;  // see OwnRoom
    uint64_t valid_until_tick = 0;
  };

  std::optional<command::SpaceBudget> own() const;
  void publish_lacking();

  std::map<raft::NodeId, Report> reports_;  // of the other voters
  uint64_t complete_by_tick_ = 0;  // until then, a new leader waits for the reports of all voters
  // What this node has last reported to the current leader, or proposed as that leader.
  std::optional<command::SpaceBudget> told_;
  uint64_t repeat_tick_ = 0;
};

}  // namespace kvorum::replica

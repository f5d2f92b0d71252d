// ReadPolls: lets LEASE reads go on while all members execute a long entry. A read only has to show
// what some member may have shown before it arrived. So if its read index is not applied soon, this
// node asks every member for its visible index, and the highest one becomes the read index. If a
// member is silent, or may know of other members, the read waits. Owned by the raft stage.
//
//   question = "poll" name configuration-index        answer = "visible" name index
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class ReadPolls : private ReadingPart {
 public:
  ReadPolls(const StageContext& stage, uint64_t incarnation)
      : ReadingPart(stage), incarnation_(incarnation), recovered_(core_.status().last.index) {}

  // A client loop was given this read index for LEASE reads.
  void granted(uint32_t loop, uint64_t context, raft::Index index);
  // Call this after each round of messages.
  void advance();
  void heard(raft::NodeId from, const Note& note);

 private:
  struct Read {
    uint32_t loop = 0;
    uint64_t context = 0;
    raft::Index index;
    uint64_t granted_tick = 0;
  };
  struct Poll {
    std::string name;
    uint64_t began_tick = 0;
    std::vector<Read> reads;
    std::vector<raft::NodeId> silent;
    raft::Index visible;  // the highest answer so far
  };

  raft::Index visible(raft::Index known_configuration) const;
  void begin();
  void answered(raft::NodeId from, raft::Index visible);

  const uint64_t incarnation_;

  const raft::Index recovered_;        // an earlier run may have applied its whole log
  raft::Index highest_configuration_;  // even if it was never committed, it may have had members
  std::vector<Read> reads_;            // for the next poll, oldest first
  std::optional<Poll> poll_;
  uint64_t polls_ = 0;
  std::optional<raft::Index> stalled_at_;  // the applied index when the last poll began
};

}  // namespace kvorum::replica

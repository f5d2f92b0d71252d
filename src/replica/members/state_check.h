// StateCheck: the leader compares the members' states, one slice after the other, each at one log
// index. It does this regularly, soon after a member was linked again, and for RAFT CHECK. A member
// that differs from the majority twice is accused. Owned by Administration; uses the core that it
// is given.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/core.h"

namespace kvorum::replica {

// The hash of each member's state.
using StateHashes = std::map<raft::NodeId, uint64_t>;

struct Judgement {
  bool equal = true;
  // Members that differ from what more than half of all members hold. Empty although `equal` is
  // false: no majority shows who is right.
  std::vector<raft::NodeId> wrong = {};
};
Judgement judge(const StateHashes& hashes, size_t members);
// The same, but replicas only count if they have answered, and never outvote the other members.
Judgement judge(const StateHashes& hashes, const raft::Configuration& configuration);

class StateCheck {
 public:
  // The state of `member`, possibly this node, differs from the majority's; `how` says where.
  using Accuse = std::function<void(raft::NodeId member, std::string how)>;

  StateCheck(raft::Core& core, Accuse accuse) : core_(core), accuse_(std::move(accuse)) {}

  // 0: only on request.
  void set_interval(uint64_t ticks);
  // A member was linked again, possibly after a restart.
  void linked() { begin_soon(); }
  // Requests a pass for RAFT CHECK. Returns its number.
  uint64_t request();
  struct Outcome {
    uint64_t pass = 0;
    bool equal = false;
    std::string text;
  };
  // Of the last pass that has ended.
  const Outcome& outcome() const { return outcome_; }

  void reported(raft::NodeId member, raft::Index index, uint64_t hash);
  // The member is busy with a checkpoint, so the slice must be compared again.
  void excuse(raft::NodeId member, raft::Index index);
  // The hash of this node's slice. The next slice begins at `next` (see state_hash.h).
  void reported_here(raft::Index index, uint64_t hash, std::string next);
  void advance(uint64_t tick, UnixMillis now);

  // The index up to which the last complete pass found a member to be equal; 0: none did.
  raft::Index equal_at(raft::NodeId member) const;

 private:
  struct Slice {
    raft::EntryId entry;  // members compare the state directly after it
    uint64_t deadline_tick = 0;
    StateHashes hashes = {};
    std::optional<std::string> next = {};
    std::vector<raft::NodeId> busy = {};
  };
  struct Pass {
    uint64_t number = 0;
    bool asked_for = false;  // a client waits: no pauses
    std::string from = {};   // where the next slice begins
    uint64_t next_tick = 0;
    std::optional<Slice> slice = {};
    // The members that differed when this slice was compared for the first time.
    std::optional<std::vector<raft::NodeId>> suspects = {};
    uint32_t silences = 0;  // how often a member did not answer for this slice
    uint32_t excuses = 0;   // how often one was busy
    // The members that have answered for every slice so far, and the combined hash of those slices.
    std::optional<std::vector<raft::NodeId>> members = {};
    uint64_t sum = 0;
  };

  bool is_due() const;
  void begin_soon();
  void begin(bool asked_for);
  void propose(uint64_t tick, UnixMillis now);
  std::vector<raft::NodeId> awaited() const;
  void look(uint64_t tick);
  void conclude(const Slice& slice);
  void go_on(const Slice& slice);
  void interrupt();
  void end(bool equal, std::string text);

  raft::Core& core_;
  const Accuse accuse_;
  uint64_t interval_ticks_ = 0;
  uint64_t last_pass_ = 0;
  uint64_t tick_ = 0;
  uint64_t due_tick_ = 0;  // when the next regular pass begins
  bool leads_ = false;
  std::optional<Pass> pass_;
  Outcome outcome_;
  std::map<raft::NodeId, raft::Index> equal_at_;
};

}  // namespace kvorum::replica

// Judge: checks what must always hold in a cluster: one leader per term, equal states at equal
// indices, events without gaps. The nodes report to it. Throws Violation.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_map>

#include "raft/types.h"
#include "state/event.h"
#include "storage/store/store.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// The number of changes in a revision that was not watched.
inline constexpr uint32_t kUnknownChange = UINT32_MAX;

class Judge {
 public:
  explicit Judge(World& world) : world_(world) {}

  void leads(raft::NodeId node, raft::Term term);
  // `node` has applied entries up to `state.applied`, and its state has this hash.
  void applied(raft::NodeId node, const storage::AppliedState& state, uint64_t hash);
  void reached(raft::Index index);
  // `seen` is the last event that `node` reported to its watchers. Sets it to the last one in
  // `events`.
  void events(raft::NodeId node, EventId& seen, const command::EventBatch& events);
  // A watcher that knows all changes up to `position` is told that the next one is not before `id`.
  void follows(EventId id, EventId position, size_t watcher);

  // The highest index applied by any node, which clients may have seen.
  raft::Index furthest() const { return furthest_; }
  // The same at an earlier time.
  raft::Index furthest_at(Time time) const;
  uint64_t elections() const { return leaders_.size(); }

 private:
  struct State {
    raft::Term term;
    uint64_t hash = 0;
    raft::NodeId node;
    std::string configuration;  // encoded; empty while unknown
  };

  World& world_;
  raft::Index furthest_;
  std::map<Time, raft::Index> furthest_since_;
  std::map<raft::Term, raft::NodeId> leaders_;
  std::unordered_map<uint64_t, State> states_;           // by index
  std::map<EventId, size_t> events_;                     // hash of their content
  std::set<EventId> watched_;                            // those in database 0
  std::unordered_map<uint64_t, uint32_t> last_changes_;  // by revision
};

}  // namespace kvorum::sim

// SpaceReclaimer: gives the disk the space that the store no longer needs. Removed rows and
// checkpoints leave free space within the store's files, which only a compaction returns. It has
// the snapshotter compact them when its disk or a voter's is low, when most of them is free, after
// a burst of writes, and when clients have changed nothing for a while. If the event history fills
// the disk, it has that shortened. Owned by the control loop.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "replica/node_state.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class Snapshotter;

class SpaceReclaimer {
 public:
  SpaceReclaimer(const Clock& clock, NodeState& state) : clock_(clock), state_(state) {}

  // Called regularly. `busy_at`: see PeriodicCheckpoints.
  void look(const storage::StoreStats& stats, Monotonic busy_at, Snapshotter& snapshotter);

 private:
  bool compaction_due(const storage::StoreStats& stats, Monotonic busy_at);
  void limit_history(const storage::StoreStats& stats);

  const Clock& clock_;
  NodeState& state_;
  uint64_t revision_ = 0;  // when it was last checked
  Monotonic changed_at_{0};
  Monotonic eager_until_{0};  // some time after the disk was last low
  Monotonic asked_at_{0};
  uint64_t asked_index_ = 0;  // the applied index at that time
  std::atomic<bool> running_{false};
  std::atomic<bool> unfinished_{false};  // the last compaction may have left something
  Monotonic history_judged_at_{0};       // or when the disk last had room
};

// Called by the applier between transactions on a nearly full disk. Even a removal needs room, for
// the rest of each page that it changes. So this takes a checkpoint before the changed pages
// outgrow the disk. Later ones reuse the space that it frees. It also takes one before unwritten
// changes and their log make the disk low, so that a burst of writes slows down and is not refused.
// Returns the index of its checkpoint, if it has taken one.
std::optional<raft::Index> checkpoint_while_it_fits(storage::Store& store, const NodeState& state);

}  // namespace kvorum::replica

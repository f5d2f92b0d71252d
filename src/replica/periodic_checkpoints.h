// PeriodicCheckpoints: requests a checkpoint when one is due: some time after the last one, or when
// much was logged or executed since. While the disk is low, checkpoints are due more often, because
// only they shorten the log. A checkpoint that is refused for lack of space does no harm: the log
// still has everything, and it is tried again. In between, it has the store extend its redo files.
// Owned by the control loop.
#pragma once

#include <cstdint>
#include <optional>

#include "base/clock.h"
#include "base/result.h"
#include "config/config.h"
#include "replica/node_state.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class Snapshotter;

class PeriodicCheckpoints {
 public:
  PeriodicCheckpoints(const Clock& clock, NodeState& state)
      : clock_(clock), state_(state), asked_at_(clock.monotonic()) {}

  // Called regularly.
  void look(const Config::Storage& options, storage::Store& store, Snapshotter& snapshotter);
  // When a burst of writes was last seen.
  Monotonic busy_at() const { return busy_at_; }

 private:
  void extend_redo(storage::Store& store);
  bool due(const Config::Storage& options) const;
  bool rests(const Config::Storage& options) const;
  bool is_due_after_burst(const Config::Storage& options) const;
  uint64_t log_bytes_max(const Config::Storage& options) const;
  // Called by the snapshotter.
  void ended(const Status& taken);

  const Clock& clock_;
  NodeState& state_;
  Monotonic asked_at_;
  uint64_t asked_bytes_ = 0;
  uint64_t seen_bytes_ = 0;  // at the last look
  Monotonic busy_at_{0};
  // At the last checkpoint before a burst, until a checkpoint at rest has followed the burst.
  std::optional<uint64_t> burst_began_bytes_;
  uint64_t saved_apply_ns_ = 0;  // the applier's time that a start need not spend again
};

}  // namespace kvorum::replica

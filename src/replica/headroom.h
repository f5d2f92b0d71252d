// Headroom: keeps a member alive in a write that members with more room have accepted. If the
// write's changes fit neither its memory nor its disks, the member rolls them back and waits, as it
// does for a full disk. It then gets more room, or a snapshot (LackOfRoom). Owned by the applier.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "replica/node_state.h"

namespace kvorum::replica {

class Headroom {
 public:
  Headroom(NodeState& state, const Clock& clock) : state_(state), clock_(clock) {}

  // `pause` takes a moment, in which the disk counts as full. Without it, nothing is rolled back.
  void pause_with(std::function<void()> pause) { pause_ = std::move(pause); }
  // Any thread. The node is stopping, so it abandons an entry instead of waiting.
  void stop() { stops_.store(true); }

  // Call this for each transaction.
  void begin(bool may_wait);
  // For the meter, while a write grows. False: the transaction must be rolled back.
  bool allows_more();
  // After a rollback, returns when another attempt is worthwhile. False: the node is stopping, or
  // must first install one of `snapshots`.
  [[nodiscard]] bool wait(const std::atomic<int>& snapshots);
  void committed();

 private:
  bool is_spared();

  NodeState& state_;
  const Clock& clock_;
  std::function<void()> pause_;
  std::atomic<bool> stops_{false};
  bool may_wait_ = false;
  bool is_exhausted_ = false;
  bool insists_ = false;                // the others cannot go on without this member
  std::optional<uint64_t> first_room_;  // in this transaction
  std::optional<Monotonic> spared_at_;  // since the last commit
};

}  // namespace kvorum::replica

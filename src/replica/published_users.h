// PublishedUsers: what tells a client loop whether its copy of the users is the cluster's newest.
// Part of NodeState; any thread may read it.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "base/clock.h"

namespace kvorum::replica {

class PublishedUsers {
 public:
  // Users versions (command/acl/user_versions.h). The applier writes the first before the applied
  // index. The raft stage writes the second: what the leader has said, or 0 without a leader.
  std::atomic<uint64_t> applied_version{0};
  std::atomic<uint64_t> leaders_version{0};

  // For the raft stage: this node has all that was committed at `moment`. `shared_version` is that
  // of NodeState, and must be read after this was found.
  void note_current(uint64_t shared_version, Monotonic moment) {
    std::atomic<int64_t>& known = current_ns_[shared_version % kVersionsKept];
    if (moment.count() > known.load(std::memory_order_relaxed)) known.store(moment.count());
  }
  // A moment at which no users were committed that are newer than those of `shared_version`; 0 if
  // none is known. `newest` is NodeState::shared_version.
  Monotonic current_at(uint64_t shared_version, const std::atomic<uint64_t>& newest) const {
    const Monotonic moment(current_ns_[shared_version % kVersionsKept].load());
    return newest.load() - shared_version < kVersionsKept ? moment : Monotonic(0);
  }

 private:
  // A loop asks about its own version when it notices that there is a newer one.
  static constexpr uint64_t kVersionsKept = 16;
  std::array<std::atomic<int64_t>, kVersionsKept> current_ns_{};
};

}  // namespace kvorum::replica

// PublishedSpace: the cluster's space budget (state/space_budget.h) as this node has applied it,
// and the room on this node's own disk. Part of NodeState; any thread may read it. The numbers may
// be from slightly different moments, so no result of an entry depends on them.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "state/space_budget.h"

namespace kvorum::replica {

// What a member's disk could still take, in the unit of the budget.
struct OwnRoom {
  uint64_t room = 0;
  uint64_t spare = 0;
  // SpaceBudget::used just before the disk was measured; nothing if that was not known yet.
  std::optional<uint64_t> used = {};
  uint64_t lacking = 0;  // the bytes that must be freed before the disk takes writes again
};

class PublishedSpace {
 public:
  // For the applier.
  void publish(const std::optional<command::SpaceBudget>& budget) {
    limit_.store(budget ? budget->limit : kUnknown, std::memory_order_relaxed);
    spare_.store(budget ? budget->spare : 0, std::memory_order_relaxed);
    used_.store(budget ? budget->used : 0, std::memory_order_relaxed);
  }
  // Nothing before the first entry of this incarnation is applied.
  std::optional<uint64_t> used() const { return known(used_); }
  // Nothing until then, or if the cluster has no budget.
  std::optional<command::SpaceBudget> budget() const {
    const std::optional<uint64_t> limit = known(limit_);
    if (!limit) return std::nullopt;
    return command::SpaceBudget{used().value_or(0), *limit, spare_.load(std::memory_order_relaxed)};
  }
  bool is_used_up() const {
    const std::optional<command::SpaceBudget> now = budget();
    return now && now->room() == 0;
  }

  // For the control loop.
  void measured(const OwnRoom& own) {
    own_used_.store(own.used.value_or(kUnknown), std::memory_order_relaxed);
    own_spare_.store(own.spare, std::memory_order_relaxed);
    own_lacking_.store(own.lacking, std::memory_order_relaxed);
    own_room_.store(own.room, std::memory_order_relaxed);
  }
  std::optional<OwnRoom> own() const {
    const std::optional<uint64_t> room = known(own_room_);
    if (!room) return std::nullopt;
    return OwnRoom{*room, own_spare_.load(std::memory_order_relaxed), known(own_used_),
                   own_lacking_.load(std::memory_order_relaxed)};
  }
  // Whether writes have used so much of that room that the disk should be measured again.
  bool is_measure_due() const {
    const std::optional<OwnRoom> last = own();
    return last && last->used && last->room > 0 && used() > *last->used + last->room / 4;
  }

  // For the raft stage of a leader: the least that another voter lacks; 0: all have room.
  void set_lacking_elsewhere(uint64_t bytes) { lacking_elsewhere_.store(bytes); }
  uint64_t lacking_elsewhere() const { return lacking_elsewhere_.load(); }

 private:
  static constexpr uint64_t kUnknown = UINT64_MAX;

  static std::optional<uint64_t> known(const std::atomic<uint64_t>& published) {
    const uint64_t number = published.load(std::memory_order_relaxed);
    return number != kUnknown ? std::optional(number) : std::nullopt;
  }

  std::atomic<uint64_t> used_{kUnknown};
  std::atomic<uint64_t> limit_{kUnknown};
  std::atomic<uint64_t> spare_{0};
  std::atomic<uint64_t> own_room_{kUnknown};
  std::atomic<uint64_t> own_spare_{0};
  std::atomic<uint64_t> own_used_{kUnknown};
  std::atomic<uint64_t> own_lacking_{0};
  std::atomic<uint64_t> lacking_elsewhere_{0};
};

}  // namespace kvorum::replica

// CacheWatcher: a client that watches all keys of the cache through a client loop, and resumes on
// other nodes. It must get every change once and in order. After `lost` or COMPACTED it would read
// the keys again, so it may only miss the changes that its node has applied by then.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/event_id.h"
#include "tests/sim/cache/connection.h"

namespace kvorum::sim {

// The changes of the cache that any node has reported, each as "<event> <key>".
using CacheChanges = std::map<EventId, std::string>;

class CacheWatcher {
 public:
  // `changes` must outlive it.
  CacheWatcher(Simulation& simulation, size_t number, const CacheChanges& changes);

  // Call this regularly.
  void tick(bool stays);
  // Call this when the cache has stopped changing.
  void check_final_state() const;
  uint64_t changes_told() const { return changes_told_; }
  uint64_t losses() const { return losses_; }

 private:
  void take(const resp::Value& message);
  void check_told_before(EventId id) const;

  World& world_;
  const size_t number_;
  const CacheChanges& changes_;
  CacheConnection connection_;
  std::optional<EventId> position_;  // none: it begins with @now
  EventId excused_through_;
  bool is_subscribed_ = false;
  uint64_t changes_told_ = 0;
  uint64_t losses_ = 0;
};

}  // namespace kvorum::sim

// Caches: the rules of the caches, how full each is, and where its history ends. Part of the
// replicated state since feature level 11. CacheKeeper changes it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/event_id.h"
#include "state/cache/cache_rules.h"
#include "storage/store/store.h"

namespace kvorum::command {

// The totals of the index of one cache (cache_index.h). The index belongs to the cache's space.
struct CacheIndex {
  uint32_t space = 0;
  uint32_t database = 0;
  uint64_t number = 0;  // never used again
  uint64_t bytes = 0;
  uint64_t evictable = 0;  // keys
  uint64_t kept = 0;       // the other keys
  // The keys from this one on may lack their rows, or have rows that follow earlier rules.
  std::optional<std::string> uncounted_from = {};
};

// The caches that share one limit.
struct CachePool {
  std::optional<uint32_t> database = {};  // nothing: all that have no limit of their own
  CacheLimit limit;
  uint64_t bytes = 0;
  uint64_t evictable = 0;
  uint64_t kept = 0;
  bool is_counting = false;

  // Eviction begins a little below the limit, and frees as much again. So the data usually stay
  // within the limit, and one entry makes room for many writes.
  uint64_t margin() const;
  bool needs_eviction() const { return evictable > 0 && bytes > limit.max_bytes - margin(); }
  uint64_t excess_bytes() const;
  // A larger key would be evicted even if it were the only one.
  uint64_t key_bytes_max() const { return limit.max_bytes - margin(); }
  bool is_overflowing() const { return bytes > limit.max_bytes + limit.max_bytes / 16; }
  // Only removals can bring it back within its limit.
  bool is_full() const { return bytes > limit.max_bytes && evictable == 0 && !is_counting; }
};

//   kAfterBodies "Eu" -> indexes_made count index* (database floor:id)*
//   index = space database number bytes evictable kept (0 | 1 uncounted_from:bytes)
// Numbers are varints.
struct Caches {
  static Caches read(storage::View& view);
  static std::string usage_row();
  void read_usage(storage::View& view);
  std::string encode_usage() const;

  // The database must be a cache.
  CachePool pool_of(uint32_t database) const;
  // Also those without keys.
  std::vector<CachePool> pools() const;
  bool is_in(const CachePool& pool, const CacheIndex& index) const;
  // Whether the leader has keys to evict or to count.
  bool needs_maintenance() const;
  // At most so many of `all` keys are in databases with a policy.
  uint64_t keys_with_policy(uint64_t all) const;

  // The history has no events of the database up to this id.
  EventId floor_of(uint32_t database) const;
  // The highest floor of all databases.
  EventId highest_floor() const;

  CacheRules rules;
  uint64_t indexes_made = 0;
  std::vector<CacheIndex> indexes;     // by space. A cache without one has no keys
  std::map<uint32_t, EventId> floors;  // of the databases that have had events as caches
};

}  // namespace kvorum::command

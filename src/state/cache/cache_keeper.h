// CacheKeeper: keeps the Caches and their indexes in step with the keys while entries are executed.
// It notes what an item changes, and counts that when the item has ended, so handlers need not know
// of it. Its results depend on the entry and the state alone. Owned by the executor.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "state/cache/cache_index.h"
#include "state/cache/caches.h"
#include "storage/store/store.h"

namespace kvorum::command {

class Keyspace;

class CacheKeeper {
 public:
  // Call these before the first item of an entry or part, after each item, and after the last.
  void begin(storage::Transaction& transaction);
  void settle(Keyspace& keys) {
    if (has_cache_ || rules_changed_) settle_changes(keys);
  }
  void end();

  const Caches& caches() const { return caches_; }
  bool has_cache() const { return has_cache_; }
  bool is_cache(uint32_t database) const { return has_cache_ && caches_.rules.is_cache(database); }
  // Whether a write with these arguments that adds to this qualified key must be refused, as in
  // Redis.
  bool lacks_room_for(Keyspace& keys, std::string_view key,
                      std::span<const std::string_view> args) const;
  // Whether the items that were settled since the last call have stored a value that can never
  // stay. From feature level 12.
  bool take_oversized() { return std::exchange(has_oversized_, false); }

  // The key, which is not qualified, was written or removed. Its database must be a cache.
  void note_key(uint32_t space, std::string_view key);
  // Element rows were written. They count for the key that is noted next.
  void note_elements(uint64_t bytes) { element_bytes_ += bytes; }
  // The database, a cache, has had an event that the history lacks.
  void note_event(uint32_t database);
  // A database has got another space.
  void note_spaces() { spaces_changed_ = true; }

  void set_rules(CacheRules rules, EventId last_change);
  // Gives about so many of the keys that are not counted yet their rows.
  void count_more(Keyspace& keys, uint64_t keys_max);

 private:
  struct NotedKey {
    uint32_t space = 0;
    size_t end = 0;  // of its name in `names_`
    uint64_t written_bytes = 0;
  };

  void settle_changes(Keyspace& keys);
  void match_indexes(Keyspace& keys);
  CacheIndex& index_of(uint32_t space, uint32_t database);
  // Returns the bytes of the value that the current item has stored, or those that it has added to
  // an older value. 0 for a key that may not be evicted.
  uint64_t count_key(Keyspace& keys, CacheIndex& index, std::string_view key,
                     uint64_t written_bytes);

  storage::Transaction* transaction_ = nullptr;
  Caches caches_;
  bool has_cache_ = false;
  bool usage_changed_ = false;
  bool has_oversized_ = false;
  // Since the last call of settle().
  bool rules_changed_ = false;
  bool spaces_changed_ = false;
  std::vector<NotedKey> noted_;
  std::string names_;
  uint64_t element_bytes_ = 0;
  std::vector<uint32_t> eventful_;  // databases
  std::string value_;
};

// Whether these databases would count for more than `bytes_max` as caches. It reads all of their
// keys, until they do.
bool count_exceeds(Keyspace& keys, const std::vector<uint32_t>& databases, uint64_t bytes_max);

// The key is not qualified. Records that were read before are no longer valid afterwards.
bool may_evict(Keyspace& keys, const CacheRules& rules, uint32_t database, std::string_view key,
               bool has_deadline);

// For the entry that raises the feature level to 11.
void hold_back_eviction(storage::Transaction& transaction);
// For the entry that raises it to 12: every cache gets an empty index, and is counted again.
void recount_caches(storage::Transaction& transaction);

}  // namespace kvorum::command

// The index of a cache has a row for each key, with the bytes that the key counts for. The rows are
// in the order of a hash, so any run of them is a random sample, and reading one reads no value.
// They form a body whose id no revision gives to a collection.
//
//   row   = body-id ('e' | 'k') hash:u64be key -> bytes deadline large?    evictable, or kept
//   large = body:id body_bytes elements written changes
// Numbers are varints. The deadline is 0 unless the policy is volatile-ttl.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/event_id.h"
#include "base/function_ref.h"
#include "base/joined.h"
#include "state/cache/caches.h"
#include "storage/store/store.h"

namespace kvorum::command {

// Of a key that is not qualified. The same on every machine.
uint64_t cache_hash(std::string_view key);

EventId body_of(const CacheIndex& index);
Joined index_row(const CacheIndex& index, bool evictable, uint64_t hash, std::string_view key);

struct IndexedKey {
  // A large collection is only measured again when a part of it may have changed.
  struct Large {
    EventId body;
    uint64_t body_bytes = 0;
    uint64_t elements = 0;
    // Since it was measured.
    uint64_t written_bytes = 0;
    uint64_t changes = 0;

    bool operator==(const Large&) const = default;
  };

  static IndexedKey decode(std::string_view value);
  void encode(std::string& value) const;
  bool operator==(const IndexedKey&) const = default;

  uint64_t bytes = 0;
  UnixMillis deadline = 0;
  std::optional<Large> large = {};
};

// Visits the next `count` evictable keys after `hand`, and moves it there. After the last key it
// begins again, but it visits no key twice.
using VisitIndexed = FunctionRef<void(uint64_t hash, std::string_view key, const IndexedKey& row)>;
void sample_index(storage::View& view, const CacheIndex& index, uint64_t& hand, uint64_t count,
                  const VisitIndexed& visit);

}  // namespace kvorum::command

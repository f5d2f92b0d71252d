// CachedKeys: what clients write into the cache, and what they may read there. Each write of a key
// has the next version, and begins when the one before has ended. A read returns nothing, the last
// version, or a version whose write had an unknown outcome and may have come late.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/cache/connection.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class CachedKeys {
 public:
  explicit CachedKeys(World& world);

  void write(CacheConnection& connection);
  void read(CacheConnection& connection);
  // From now on, the cache may be full of keys that it must keep.
  void allow_oom() { allows_oom_ = true; }
  static bool never_has_deadline(std::string_view name);
  uint64_t hits() const { return hits_; }

 private:
  enum class Outcome : uint8_t { kOpen, kAcknowledged, kRefused, kUnknown };
  enum class Life : uint8_t { kEndless, kShort, kLong };
  struct Key {
    std::string name;
    size_t type = 0;
    Life life = Life::kLong;
    std::vector<Outcome> outcomes = {Outcome::kRefused};  // by version; there is no version 0
    uint64_t applied = 0;                                 // the newest that has taken effect
    uint64_t floor = 0;                                   // older ones are known to be gone
  };

  Key& draw_key();
  void write_ended(Key& key, const resp::Value& reply);
  void check_version(Key& key, uint64_t floor, const std::string& value);

  World& world_;
  std::vector<Key> keys_;
  uint64_t hits_ = 0;
  bool allows_oom_ = false;
};

}  // namespace kvorum::sim

// EvictionPolicy: which keys a cache gives up first. The names are those of Redis.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace kvorum {

// The numbers are part of the log and the store.
enum class EvictionPolicy : uint8_t {
  kNone,
  kAllLru,
  kAllLfu,
  kAllLrm,
  kAllRandom,
  kVolatileLru,
  kVolatileLfu,
  kVolatileLrm,
  kVolatileRandom,
  kVolatileTtl,
};

// By number.
inline constexpr std::array<std::string_view, 10> kEvictionPolicyNames = {
    "noeviction",   "allkeys-lru",  "allkeys-lfu",  "allkeys-lrm",     "allkeys-random",
    "volatile-lru", "volatile-lfu", "volatile-lrm", "volatile-random", "volatile-ttl"};

constexpr std::string_view policy_name(EvictionPolicy policy) {
  return kEvictionPolicyNames[static_cast<size_t>(policy)];
}
// Whether it only evicts keys that have a deadline.
constexpr bool is_volatile(EvictionPolicy policy) {
  return policy >= EvictionPolicy::kVolatileLru;
}
constexpr bool goes_by_frequency(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllLfu || policy == EvictionPolicy::kVolatileLfu;
}
// Whether only a write counts as a use of a key.
constexpr bool goes_by_writes(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllLrm || policy == EvictionPolicy::kVolatileLrm;
}
constexpr bool goes_by_chance(EvictionPolicy policy) {
  return policy == EvictionPolicy::kAllRandom || policy == EvictionPolicy::kVolatileRandom;
}

struct CacheLimit {
  EvictionPolicy policy = EvictionPolicy::kNone;
  uint64_t max_bytes = 0;  // 0: no limit

  bool evicts() const { return policy != EvictionPolicy::kNone && max_bytes != 0; }
  bool operator==(const CacheLimit&) const = default;
};

// A database that has a policy and a limit of its own.
struct DatabaseLimit {
  uint32_t database = 0;
  CacheLimit limit;

  bool operator==(const DatabaseLimit&) const = default;
};

}  // namespace kvorum

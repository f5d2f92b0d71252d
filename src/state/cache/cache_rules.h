// CacheRules: which databases are caches, and their limits. Part of the replicated state since
// feature level 11. A database is a *cache* if it has both a policy and a limit.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/event_id.h"
#include "base/eviction_policy.h"
#include "storage/store/store.h"

namespace kvorum::command {

// The options cache.policy, cache.max_bytes and cache.databases. Each may be left out.
//
//   options = given:u8 policy:u8 max_bytes:varint count:varint (database policy:u8 max_bytes)*
//   given   = 1 for the policy, plus 2 for max_bytes, plus 4 for the databases
struct CacheOptions {
  std::optional<EvictionPolicy> policy = {};
  std::optional<uint64_t> max_bytes = {};
  std::optional<std::vector<DatabaseLimit>> databases = {};  // in ascending order

  void write(ByteWriter& writer) const;
  static std::optional<CacheOptions> read(ByteReader& reader);
  bool operator==(const CacheOptions&) const = default;
};

void write_strings(ByteWriter& writer, const std::vector<std::string>& strings);
std::vector<std::string> read_strings(ByteReader& reader);

//   kAfterBodies "E" -> options held_back:u8 changed_at:id count:varint prefix:bytes*
struct CacheRules {
  // Nothing if the state has none.
  static std::optional<CacheRules> read(storage::View& view);
  static std::string row();
  std::string encode() const;

  // The limit that the databases without one of their own share.
  CacheLimit shared_limit() const {
    return {options.policy.value_or(EvictionPolicy::kNone), options.max_bytes.value_or(0)};
  }
  // Null if the database has none.
  const CacheLimit* own_limit(uint32_t database) const;
  CacheLimit limit_of(uint32_t database) const {
    const CacheLimit* own = own_limit(database);
    return own != nullptr ? *own : shared_limit();
  }
  bool is_cache(uint32_t database) const { return limit_of(database).evicts(); }
  bool has_policy_without_limit() const;
  bool has_cache() const;

  bool operator==(const CacheRules&) const = default;

  CacheOptions options;
  // The data are from before feature level 11, when Redis' option evicted nothing. So that option
  // does not apply until the operator has confirmed it.
  bool held_back = false;
  EventId changed_at;                          // the newest change of a key before these rules
  std::vector<std::string> registry_prefixes;  // in database 0; see registry_keys.h
};

}  // namespace kvorum::command

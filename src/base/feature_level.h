// Feature levels: what the replicated state of a cluster may depend on. The leader raises the level
// once every member supports it. Until then the cluster does nothing that an older member could not
// read or would execute differently, so an upgrade can be rolled back.
// Any level is replayed, but clients are served only from the floor on, and only the modules that
// replay ask for features below it. Code asks for a feature by name. Only the code that negotiates
// the level compares levels, and only encoders use the number. tests/tidy checks these rules.
#pragma once

#include <fmt/format.h>

#include <compare>
#include <cstdint>

namespace kvorum {

class FeatureLevel {
 public:
  // Level 0 is everything before levels were introduced.
  constexpr FeatureLevel() = default;
  explicit constexpr FeatureLevel(uint32_t number) : number_(number) {}

  constexpr uint32_t number() const { return number_; }
  constexpr auto operator<=>(const FeatureLevel&) const = default;

  // Whether this version can be a member of a cluster at this level.
  constexpr bool is_supported() const;
  // Whether it has reached the floor. Below it, the leader logs nothing but the rise of the level.
  constexpr bool is_served() const;
  // A node that is joining has level 0 until it gets its data.
  constexpr bool is_known() const { return number_ != 0; }
  // For a level that is data, such as the level in a command's row.
  constexpr bool allows(FeatureLevel needed) const { return number_ >= needed.number_; }
  // The level must not be 0.
  constexpr FeatureLevel previous() const { return FeatureLevel(number_ - 1); }

  // Every member knows about levels, and a node that joins names the level that it supports.
  constexpr bool has_negotiation() const { return number_ >= 1; }
  // INCRBYFLOAT gives the same result on every processor.
  constexpr bool has_portable_floats() const { return number_ >= 1; }

  // All data types of Redis, and its format for DUMP.
  constexpr bool has_data_types() const { return number_ >= 4; }
  // Databases other than 0.
  constexpr bool has_databases() const { return number_ >= 4; }

  constexpr bool has_scripts() const { return number_ >= 5; }
  constexpr bool has_users() const { return number_ >= 5; }

  // Keys from below level 4 stay visible, whatever they begin with (src/state/README.md).
  constexpr bool has_legacy_keys_kept() const { return number_ >= 6; }
  // SCAN's cursors are exact in a double.
  constexpr bool has_short_cursors() const { return number_ >= 6; }

  // Writes of any size.
  constexpr bool has_any_size() const { return number_ >= 7; }
  // Long strings are stored in chunks.
  constexpr bool has_chunked_strings() const { return number_ >= 7; }
  constexpr bool has_compressed_records() const { return number_ >= 7; }

  // Commands, options and results of Redis 8 and Valkey 9.
  constexpr bool has_redis8() const { return number_ >= 8; }
  // Subscriptions and options that all members share.
  constexpr bool has_one_server() const { return number_ >= 8; }

  // Read replicas and sites.
  constexpr bool has_sites() const { return number_ >= 9; }
  constexpr bool has_key_ranges() const { return number_ >= 9; }
  // No write needs rows of a later level.
  constexpr bool has_all_rows() const { return number_ >= 9; }

  // The configuration names the clusters that were given up.
  constexpr bool has_lineage() const { return number_ >= 10; }
  // Results that follow from Redis' encodings: the order of small collections, the blocks of
  // streams, and ranges by name over different scores.
  constexpr bool has_redis_layouts() const { return number_ >= 10; }
  // Options of Redis 8 and Valkey 9 that level 8 lacks.
  constexpr bool has_later_options() const { return number_ >= 10; }
  // A script may assign to existing globals, and runs up to Lua's own limits.
  constexpr bool has_full_lua() const { return number_ >= 10; }
  // A user may be restricted to some databases.
  constexpr bool has_database_rules() const { return number_ >= 10; }
  // More than 16 databases. A batch says how many there are.
  constexpr bool has_many_databases() const { return number_ >= 10; }
  // The history records what a change has replaced.
  constexpr bool has_previous_values() const { return number_ >= 10; }

  // Each writing script sees a later microsecond than the one before.
  constexpr bool has_script_microseconds() const { return number_ >= 11; }
  // A batch or a request names the version of the users that it was checked against.
  constexpr bool has_users_versions() const { return number_ >= 11; }
  // The password of the default user is part of the replicated state.
  constexpr bool has_shared_password() const { return number_ >= 11; }
  // The log says how much the data may grow.
  constexpr bool has_space_budget() const { return number_ >= 11; }
  // The history leaves out the values of keys with certain prefixes.
  constexpr bool has_secret_prefixes() const { return number_ >= 11; }
  // A transaction logs the PUBLISH commands that precede a script's messages.
  constexpr bool has_logged_messages() const { return number_ >= 11; }
  // A database may be a cache, whose keys the leader evicts.
  constexpr bool has_caches() const { return number_ >= 11; }

  // A key of a cache counts for no more than it takes in Redis, and must fit the limit.
  constexpr bool has_redis_sizes() const { return number_ >= 12; }
  // The messages of a transaction's scripts share one limit, and SCAN and LCS in a script are
  // refused if they need more memory than their reply may take.
  constexpr bool has_bounded_scripts() const { return number_ >= 12; }
  // EXEC notices that a watched key was created and removed again.
  constexpr bool has_exact_watch() const { return number_ >= 12; }
  // Leaving out `requirepass` removes only a password that this option had set.
  constexpr bool has_lasting_password() const { return number_ >= 12; }
  // One command and one rule change all cluster settings.
  constexpr bool has_settings() const { return number_ >= 12; }
  // The state records where each term began, so a leader notices committed entries that it lacks.
  constexpr bool has_term_history() const { return number_ >= 12; }
  // LINSERT makes room among the blocks of a list by moving one block at a time.
  constexpr bool has_single_block_moves() const { return number_ >= 12; }
  // Every member can keep a peer secret that the cluster has generated.
  constexpr bool has_generated_secret() const { return number_ >= 12; }
  // The history records values only for the keys with certain prefixes.
  constexpr bool has_versioned_prefixes() const { return number_ >= 12; }
  // A write is held to the space budget by all rows that it changes, whatever its commands are.
  constexpr bool has_one_meter() const { return number_ >= 12; }
  // A batch says how much its node can hold of what a command pops.
  constexpr bool has_bounded_pops() const { return number_ >= 12; }
  // The MVCC database of etcd's API.
  constexpr bool has_etcd() const { return number_ >= 12; }
  // The state has the size of all users, and the names that recent changes concerned.
  constexpr bool has_user_summaries() const { return number_ >= 12; }
  // XNACK does not build the time index of its group.
  constexpr bool has_ranks_without_index() const { return number_ >= 12; }
  // FLUSHALL and FLUSHDB leave the keys that the cluster maintains itself.
  constexpr bool has_own_keys() const { return number_ >= 12; }

 private:
  uint32_t number_ = 0;
};

// The lowest level at which this version serves clients, and the highest level that it supports.
inline constexpr FeatureLevel kFeatureLevelFloor{11};
inline constexpr FeatureLevel kFeatureLevelMax{12};

constexpr bool FeatureLevel::is_supported() const {
  return *this <= kFeatureLevelMax;
}

constexpr bool FeatureLevel::is_served() const {
  return *this >= kFeatureLevelFloor;
}

constexpr FeatureLevel first_level_with(bool (FeatureLevel::*has_feature)() const) {
  uint32_t number = 0;
  while (!(FeatureLevel(number).*has_feature)()) ++number;
  return FeatureLevel(number);
}

// For rows, error messages and tests, which need the level itself.
inline constexpr FeatureLevel kDataTypes = first_level_with(&FeatureLevel::has_data_types);
inline constexpr FeatureLevel kScripts = first_level_with(&FeatureLevel::has_scripts);
inline constexpr FeatureLevel kUsers = first_level_with(&FeatureLevel::has_users);
inline constexpr FeatureLevel kLegacyKeysKept =
    first_level_with(&FeatureLevel::has_legacy_keys_kept);
inline constexpr FeatureLevel kAnySize = first_level_with(&FeatureLevel::has_any_size);
inline constexpr FeatureLevel kRedis8 = first_level_with(&FeatureLevel::has_redis8);
inline constexpr FeatureLevel kOneServer = first_level_with(&FeatureLevel::has_one_server);
inline constexpr FeatureLevel kSites = first_level_with(&FeatureLevel::has_sites);
inline constexpr FeatureLevel kKeyRanges = first_level_with(&FeatureLevel::has_key_ranges);
inline constexpr FeatureLevel kManyDatabases = first_level_with(&FeatureLevel::has_many_databases);
inline constexpr FeatureLevel kLoggedMessages =
    first_level_with(&FeatureLevel::has_logged_messages);
inline constexpr FeatureLevel kSecretPrefixes =
    first_level_with(&FeatureLevel::has_secret_prefixes);
inline constexpr FeatureLevel kCaches = first_level_with(&FeatureLevel::has_caches);
inline constexpr FeatureLevel kEtcd = first_level_with(&FeatureLevel::has_etcd);

}  // namespace kvorum

template <>
struct fmt::formatter<kvorum::FeatureLevel> : fmt::formatter<uint32_t> {
  template <class Context>
  auto format(kvorum::FeatureLevel level, Context& context) const {
    return fmt::formatter<uint32_t>::format(level.number(), context);
  }
};

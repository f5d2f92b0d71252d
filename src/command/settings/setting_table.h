// The cluster settings: the options that have one value for all members. Each is a row of this
// table, and SettingsLedger has the one rule by which they change.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "command/acl/shared_password.h"
#include "command/acl/stored_users.h"
#include "command/shared/stored_options.h"
#include "state/cache/cache_rules.h"
#include "storage/store/store.h"

namespace kvorum::command {

// A value is a string in the form below, which is part of the log. The default is always empty.
//
//   requirepass            the hashes of the password's spellings, one after the other
//   user:<name>            acl::encode() of a user that was created at index 0
//   maxmemory-policy       its name
//   maxmemory              decimal
//   cache.databases        CacheOptions with only the databases
//   notify-keyspace-events Redis' letters in their normal form
//   the two prefixes       packed strings, each without a final *
namespace setting {
inline constexpr const char* kPassword = "requirepass";
inline constexpr const char* kUser = "user:";
inline constexpr const char* kPolicy = "maxmemory-policy";
inline constexpr const char* kLimit = "maxmemory";
inline constexpr const char* kDatabases = "cache.databases";
inline constexpr const char* kNotify = "notify-keyspace-events";
inline constexpr const char* kVersioned = "watch.history.versioned_prefixes";
inline constexpr const char* kSecret = "watch.history.secret_prefixes";
}  // namespace setting

// The settings whose values are stored options, and the names of those.
inline constexpr std::pair<const char*, std::string_view> kStoredSettings[] = {
    {setting::kNotify, setting::kNotify},
    {setting::kVersioned, kVersionedOption},
    {setting::kSecret, kSecretsOption}};

// Values by name.
using Settings = std::map<std::string, std::string, std::less<>>;

// Empty if `settings` lacks the name.
std::string_view setting_in(const Settings& settings, std::string_view name);
inline bool is_user_setting(std::string_view name) {
  return name.starts_with(setting::kUser);
}

struct SettingRow {
  std::string_view name;
  // The value that evicts, records or admits no more than either of the two. If each of two
  // credentials is as strict as the other, it is `first`; for other rows it is `second`.
  std::string (*stricter)(std::string_view first, std::string_view second, const Settings& all);
  // A credential is changed one member at a time, so an edit may have been overtaken.
  bool is_credential = false;
};
// Null if there is no such setting.
const SettingRow* find_setting(std::string_view name);

// The settings that the cluster has ever set. `with_users` adds a value for each stored user.
Settings read_settings(storage::View& view, bool with_users);
bool was_ever_set(const Settings& settings, std::string_view name);

// Between values and their types.
std::string password_value(const acl::PasswordHashes& hashes);
acl::PasswordHashes password_hashes_of(std::string_view value);
Settings user_settings(const acl::StoredUsers& users);
// A user that stays keeps its index of creation.
acl::StoredUsers changed_users(acl::StoredUsers users, const Settings& changes);
Settings cache_settings(const CacheOptions& options);
CacheOptions changed_cache_options(CacheOptions options, const Settings& changes);

}  // namespace kvorum::command

#include "command/settings/setting_table.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/notify_flags.h"
#include "base/parse_number.h"
#include "command/acl/user.h"
#include "command/shared/stored_options.h"

namespace kvorum::command {
namespace {

constexpr std::string_view kDefaultUserSetting = "user:default";

std::string stricter_password(std::string_view first, std::string_view second,
                              const Settings& /*all*/) {
  return std::string(first.empty() ? second : first);
}

// The users of one file belong together: one may replace another. So all are equally strict.
std::string stricter_user(std::string_view first, std::string_view /*second*/,
                          const Settings& /*all*/) {
  return std::string(first);
}

std::string stricter_default_user(std::string_view first, std::string_view second,
                                  const Settings& /*all*/) {
  const auto admits_strangers = [](std::string_view value) {
    return value.empty() ||
           acl::needs_no_login({{std::string(acl::kDefaultUser), std::string(value)}});
  };
  const bool opens = first.empty() || (admits_strangers(first) && !admits_strangers(second));
  return std::string(opens ? second : first);
}

CacheRules rules_with(const Settings& all, const char* name, std::string_view value) {
  CacheRules rules;
  rules.options =
      changed_cache_options(changed_cache_options({}, all), {{name, std::string(value)}});
  return rules;
}

int reach_of(EvictionPolicy policy) {
  if (policy == EvictionPolicy::kNone) return 0;
  return is_volatile(policy) ? 1 : 2;
}

std::string stricter_policy(std::string_view first, std::string_view second, const Settings& all) {
  const auto reach = [&all](std::string_view value) {
    return reach_of(rules_with(all, setting::kPolicy, value).shared_limit().policy);
  };
  return std::string(reach(first) < reach(second) ? first : second);
}

std::string stricter_limit(std::string_view first, std::string_view second,
                           const Settings& /*all*/) {
  const auto bytes = [](std::string_view value) {
    return parse_number<uint64_t>(value).value_or(UINT64_MAX);
  };
  return std::string(bytes(first) > bytes(second) ? first : second);
}

std::string stricter_databases(std::string_view first, std::string_view second,
                               const Settings& all) {
  const CacheRules one = rules_with(all, setting::kDatabases, first);
  const CacheRules other = rules_with(all, setting::kDatabases, second);
  // A database that moves between a limit of its own and the shared one may get less room.
  const auto evicts_no_more = [&](const DatabaseLimit& entry) {
    const CacheLimit limit = one.limit_of(entry.database);
    const CacheLimit before = other.limit_of(entry.database);
    const bool stays =
        one.own_limit(entry.database) != nullptr && other.own_limit(entry.database) != nullptr;
    // Without its exemption, a database would follow the next shared policy.
    if (!before.evicts() && one.own_limit(entry.database) == nullptr) return false;
    return !limit.evicts() || (stays && before.evicts() && limit.max_bytes >= before.max_bytes &&
                               reach_of(limit.policy) <= reach_of(before.policy));
  };
  const bool is_stricter = std::ranges::all_of(*one.options.databases, evicts_no_more) &&
                           std::ranges::all_of(*other.options.databases, evicts_no_more);
  return std::string(is_stricter ? first : second);
}

// A program may depend on each letter, and an extra notification harms nobody.
std::string stricter_letters(std::string_view first, std::string_view second,
                             const Settings& /*all*/) {
  const auto bits = [](std::string_view letters) {
    return NotifyFlags::parse(letters).value_or(NotifyFlags()).bits();
  };
  return NotifyFlags(bits(first) | bits(second)).to_string();
}

bool covers_prefix(const std::vector<std::string>& prefixes, std::string_view prefix) {
  return std::ranges::any_of(
      prefixes, [prefix](const std::string& each) { return prefix.starts_with(each); });
}

std::string stricter_secrets(std::string_view first, std::string_view second,
                             const Settings& /*all*/) {
  const std::vector<std::string> one = prefixes_of(first);
  std::vector<std::string> either = prefixes_of(second);
  const auto is_covered = [&one](const std::string& prefix) { return covers_prefix(one, prefix); };
  if (std::ranges::all_of(either, is_covered)) return std::string(first);
  for (const std::string& prefix : one) {
    if (!covers_prefix(either, prefix)) either.push_back(prefix);
  }
  return prefixes_value(either);
}

std::string stricter_versions(std::string_view first, std::string_view second,
                              const Settings& /*all*/) {
  const std::vector<std::string> one = prefixes_of(first);
  const std::vector<std::string> other = prefixes_of(second);
  std::vector<std::string> both;
  for (const std::string& prefix : one) {
    if (covers_prefix(other, prefix)) both.push_back(prefix);
  }
  for (const std::string& prefix : other) {
    if (covers_prefix(one, prefix) && !covers_prefix(both, prefix)) both.push_back(prefix);
  }
  return prefixes_value(both);
}

constexpr SettingRow kUserSettingRow{setting::kUser, stricter_user, true};
constexpr SettingRow kSettingRows[] = {
    {setting::kPassword, stricter_password, true},
    {kDefaultUserSetting, stricter_default_user, true},
    {setting::kPolicy, stricter_policy},
    {setting::kLimit, stricter_limit},
    {setting::kDatabases, stricter_databases},
    {setting::kNotify, stricter_letters},
    {setting::kVersioned, stricter_versions},
    {setting::kSecret, stricter_secrets},
};

}  // namespace

std::string_view setting_in(const Settings& settings, std::string_view name) {
  const auto found = settings.find(name);
  return found == settings.end() ? std::string_view() : found->second;
}

const SettingRow* find_setting(std::string_view name) {
  const SettingRow* const row = std::ranges::find(kSettingRows, name, &SettingRow::name);
  if (row != std::end(kSettingRows)) return row;
  return is_user_setting(name) ? &kUserSettingRow : nullptr;
}

Settings read_settings(storage::View& view, bool with_users) {
  Settings settings = cache_settings(CacheRules::read(view).value_or(CacheRules()).options);
  for (const auto& [name, row] : kStoredSettings) {
    StoredOption option = read_option(view, row);
    if (option.changes > 0) settings[name] = std::move(option.value);
  }
  const acl::StoredUsers users = with_users ? acl::read_users(view) : acl::StoredUsers();
  settings.merge(user_settings(users));
  // A password would be one more way in, if the default user has its own.
  const acl::SharedPassword password = acl::SharedPassword::read(view);
  if (password.was_ever_set() || !acl::needs_no_login(users)) {
    settings[setting::kPassword] = password_value(password.hashes());
  }
  return settings;
}

bool was_ever_set(const Settings& settings, std::string_view name) {
  return settings.contains(is_user_setting(name) ? kDefaultUserSetting : name);
}

std::string password_value(const acl::PasswordHashes& hashes) {
  return fmt::format("{}", fmt::join(hashes, ""));
}

acl::PasswordHashes password_hashes_of(std::string_view value) {
  acl::PasswordHashes hashes;
  for (size_t at = 0; at < value.size(); at += acl::kPasswordHashBytes) {
    hashes.emplace_back(value.substr(at, acl::kPasswordHashBytes));
  }
  return hashes;
}

Settings user_settings(const acl::StoredUsers& users) {
  const std::string open = acl::encode(acl::open_user());
  Settings settings;
  for (const auto& [name, stored] : users) {
    acl::User user = acl::decode_user(stored);
    user.created = 0;
    std::string value = acl::encode(user);
    settings[setting::kUser + name] = value == open ? std::string() : std::move(value);
  }
  return settings;
}

acl::StoredUsers changed_users(acl::StoredUsers users, const Settings& changes) {
  const std::string open = acl::encode(acl::open_user());
  for (const auto& [key, value] : changes) {
    if (!is_user_setting(key)) continue;
    const std::string name = key.substr(std::string_view(setting::kUser).size());
    acl::User user = acl::decode_user(value);
    if (const auto old = users.find(name); old != users.end()) {
      user.created = acl::decode_user(old->second).created;
      users.erase(old);
    }
    if (!value.empty()) users[name] = acl::encode(user);
    users.emplace(acl::kDefaultUser, open);
  }
  return users;
}

Settings cache_settings(const CacheOptions& options) {
  Settings settings;
  if (options.policy) {
    settings[setting::kPolicy] =
        *options.policy == EvictionPolicy::kNone ? "" : policy_name(*options.policy);
  }
  if (options.max_bytes) {
    settings[setting::kLimit] = *options.max_bytes == 0 ? "" : std::to_string(*options.max_bytes);
  }
  if (options.databases) {
    ByteWriter writer(settings[setting::kDatabases]);
    if (!options.databases->empty()) CacheOptions{.databases = options.databases}.write(writer);
  }
  return settings;
}

CacheOptions changed_cache_options(CacheOptions options, const Settings& changes) {
  if (changes.contains(setting::kPolicy)) {
    const auto* const name =
        std::ranges::find(kEvictionPolicyNames, setting_in(changes, setting::kPolicy));
    options.policy = name == kEvictionPolicyNames.end()
                         ? EvictionPolicy::kNone
                         : static_cast<EvictionPolicy>(name - kEvictionPolicyNames.begin());
  }
  if (changes.contains(setting::kLimit)) {
    options.max_bytes = parse_number<uint64_t>(setting_in(changes, setting::kLimit)).value_or(0);
  }
  if (changes.contains(setting::kDatabases)) {
    ByteReader reader(setting_in(changes, setting::kDatabases));
    options.databases = CacheOptions::read(reader)
                            .value_or(CacheOptions())
                            .databases.value_or(std::vector<DatabaseLimit>());
  }
  return options;
}

}  // namespace kvorum::command

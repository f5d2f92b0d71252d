#include "server/settings/settings_log.h"

#include <algorithm>
#include <chrono>
#include <vector>

#include "base/logger.h"
#include "server/settings/option_settings.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::seconds kCacheLookPeriod{1};
constexpr std::chrono::hours kHeldBackReminderPeriod{1};
constexpr std::chrono::minutes kFullCacheAlarmPeriod{1};

std::string describe_eviction(const command::CacheOptions& options) {
  command::CacheRules rules;
  rules.options = options;
  const auto describe = [](std::string_view databases, CacheLimit limit) {
    if (!limit.evicts()) return fmt::format("{}: none", databases);
    return fmt::format("{}: {} above {} bytes", databases, policy_name(limit.policy),
                       limit.max_bytes);
  };
  if (!rules.has_cache()) return "no database evicts keys";
  std::vector<std::string> parts;
  for (const DatabaseLimit& own : options.databases.value_or(std::vector<DatabaseLimit>())) {
    parts.push_back(describe(fmt::format("database {}", own.database), own.limit));
  }
  parts.push_back(describe(parts.empty() ? "all databases" : "the others", rules.shared_limit()));
  return fmt::format("eviction in {}", fmt::join(parts, "; in "));
}

}  // namespace

void SettingsLog::tick(const command::Settings& values, storage::View& view) {
  const command::CacheOptions options = command::changed_cache_options({}, values);
  if (options == told_ && loop_.now() < next_look_) return;
  next_look_ = loop_.now() + kCacheLookPeriod;
  const command::Caches caches = command::Caches::read(view);
  const bool is_held_back =
      loop_.node.settings.started().cache.policy != EvictionPolicy::kNone && caches.rules.held_back;
  if (!told_) tell_differences(view, is_held_back);
  if (options != told_) log_info("{}", describe_eviction(options));
  told_ = options;
  warn_of_caches(caches, is_held_back);
}

void SettingsLog::tell_differences(storage::View& view, bool is_held_back) const {
  const command::Settings current = command::read_settings(view, /*with_users=*/true);
  const FeatureLevel level = loop_.feature_level();
  const NodeServices& node = loop_.node;
  const auto is_unlisted = [&node](const auto& each) {
    return command::is_user_setting(each.first) && !node.settings.started().acl.file.empty() &&
           !node.initial_users.contains(
               each.first.substr(std::string_view(command::setting::kUser).size()));
  };
  auto users = std::ranges::count_if(current, is_unlisted);
  for (const auto& [name, value] :
       given_settings(loop_.node.settings.started(), loop_.node.initial_users)) {
    // Below the feature level, these two may be the node's own.
    const bool is_own = !level.has_settings() && !current.contains(name) &&
                        (name == command::setting::kPassword || name == command::setting::kNotify);
    if (is_own || value == command::setting_in(current, name) ||
        (is_held_back && name == command::setting::kPolicy)) {
      continue;
    }
    if (command::is_user_setting(name)) {
      ++users;
      continue;
    }
    log_warning(
        "this node's {0} differs from the cluster's, which applies instead. Correct the option, or "
        "change the cluster's value with CONFIG SET {0}",
        name);
  }
  if (users == 0) return;
  log_warning(
      "{} user(s) differ between this node's options and the cluster, whose users apply. ACL "
      "LOAD replaces the cluster's users, and ACL SAVE or CONFIG REWRITE saves them",
      users);
}

void SettingsLog::warn_of_caches(const command::Caches& caches, bool is_held_back) {
  if (is_held_back && loop_.now() >= next_reminder_) {
    next_reminder_ = loop_.now() + kHeldBackReminderPeriod;
    log_warning(
        "maxmemory-policy {0} evicts nothing, because these data are from a version that never "
        "evicted. If their keys may be evicted, turn it on with 'CONFIG SET maxmemory-policy {0} "
        "maxmemory {1}', or restart with '--cache.policy {0}'",
        policy_name(loop_.node.settings.started().cache.policy),
        loop_.node.settings.started().cache.max_bytes);
  }
  for (const command::CachePool& pool : caches.pools()) {
    if (!pool.is_full() || loop_.now() < next_alarm_) continue;
    next_alarm_ = loop_.now() + kFullCacheAlarmPeriod;
    log_warning(
        "{} over the limit of {} bytes, and {} may evict none of the keys, so writes get -OOM: "
        "delete keys, raise the limit or change the policy",
        pool.database ? fmt::format("database {} is", *pool.database) : "the data are",
        pool.limit.max_bytes, policy_name(pool.limit.policy));
  }
}

}  // namespace kvorum::server

#include "server/settings/option_settings.h"

#include <utility>
#include <vector>

#include "command/acl/user.h"
#include "command/shared/stored_options.h"
#include "config/options.h"
#include "config/secrets.h"

namespace kvorum::server {

namespace {

std::string value_of_prefixes(std::vector<std::string> prefixes) {
  for (std::string& prefix : prefixes) {
    if (prefix.ends_with('*')) prefix.pop_back();
  }
  return command::prefixes_value(prefixes);
}

// Keeps the spelling of an option that has this value.
void store_prefixes(std::string_view value, std::vector<std::string>& option) {
  if (value_of_prefixes(option) == value) return;
  option = command::prefixes_of(value);
  for (std::string& prefix : option) {
    if (prefix.empty()) prefix = "*";
  }
}

}  // namespace

namespace setting = command::setting;

command::acl::PasswordHashes hashes_of_secret(const Config& config, const std::string& path,
                                              const std::string& secret) {
  if (secret.empty()) return {};
  command::acl::PasswordHashes hashes{command::acl::hash_password(secret)};
  for (const std::string& form : config::other_forms_of_secret(config, path, secret)) {
    hashes.push_back(command::acl::hash_password(form));
  }
  return hashes;
}

command::acl::PasswordHashes hashes_of_requirepass(const Config& config) {
  return hashes_of_secret(config, "server.requirepass", config.server.requirepass);
}

command::Settings settings_of(const Config& config) {
  const Config::Cache& cache = config.cache;
  command::Settings all = command::cache_settings({cache.policy, cache.max_bytes, cache.databases});
  all[setting::kPassword] = command::password_value(hashes_of_requirepass(config));
  all[setting::kNotify] = config.watch.notify_keyspace_events.to_string();
  all[setting::kVersioned] = value_of_prefixes(config.watch.history.versioned_prefixes);
  all[setting::kSecret] = value_of_prefixes(config.watch.history.secret_prefixes);
  return all;
}

command::Settings given_settings(const Config& config, const command::acl::StoredUsers& users) {
  command::Settings given = settings_of(config);
  std::erase_if(given, [&config](const auto& each) {
    return each.second.empty() && !config.given.settings.contains(each.first);
  });
  given.merge(given_users(users));
  return given;
}

command::Settings given_users(const command::acl::StoredUsers& users) {
  command::Settings given = command::user_settings(users);
  std::erase_if(given, [](const auto& user) { return user.second.empty(); });
  return given;
}

command::UserSource user_source_of(const Config& config, bool has_file) {
  if (config.redis.replaced || config.redis.names_users) return command::UserSource::kRedis;
  if (!config.acl.file.empty()) return command::UserSource::kFile;
  const bool has_yaml = has_file && !config.redis.has_conf;
  return has_yaml ? command::UserSource::kUnknown : command::UserSource::kNone;
}

command::Settings named_settings(std::span<const RuntimeSettings::Pair> pairs,
                                 const Config& changed) {
  command::Settings all = settings_of(changed);
  command::Settings named;
  for (const auto& [option, text] : pairs) {
    named.insert(all.extract(std::string(setting_name_of(option))));
  }
  return named;
}

void store_settings(const command::Settings& settings, Config& config) {
  const command::CacheOptions cache = command::changed_cache_options({}, settings);
  config.cache.policy = cache.policy.value_or(EvictionPolicy::kNone);
  config.cache.max_bytes = cache.max_bytes.value_or(0);
  config.cache.databases = cache.databases.value_or(std::vector<DatabaseLimit>());
  config.watch.notify_keyspace_events =
      NotifyFlags::parse(command::setting_in(settings, setting::kNotify)).value_or(NotifyFlags());
  auto& history = config.watch.history;
  store_prefixes(command::setting_in(settings, setting::kVersioned), history.versioned_prefixes);
  store_prefixes(command::setting_in(settings, setting::kSecret), history.secret_prefixes);
}

std::string_view setting_name_of(std::string_view option_name) {
  const config::Option* const option = config::find_config_name(option_name);
  const bool is_setting =
      option != nullptr && command::find_setting(option->config_name) != nullptr;
  return is_setting ? std::string_view(option->config_name) : std::string_view();
}

bool sets_setting(const command::CommandSpec& spec, command::Args args, std::string_view name) {
  if (spec.role != command::Role::kSetsOptions) return false;
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    const std::string_view found = setting_name_of(args[i]);
    if (!found.empty() && (name.empty() || found == name)) return true;
  }
  return false;
}

}  // namespace kvorum::server

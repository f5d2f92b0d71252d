//   <data>/configured-users = { name " " (hash | "unknown") LF }
#include "server/settings/earlier_reports.h"

#include <filesystem>
#include <fstream>

#include "base/logger.h"
#include "base/replace_file.h"
#include "command/acl/user.h"
#include "command/shared/cache_reports.h"
#include "command/shared/stored_options.h"
#include "server/settings/option_settings.h"

namespace kvorum::server {

namespace acl = command::acl;
namespace setting = command::setting;

namespace {

using UserHashes = std::map<std::string, std::string>;  // by the name of the user

std::string users_record_path(const Config& config) {
  return config.node.data_dir + "/configured-users";
}

// A file that is saved again counts as edited.
UserHashes hashes_of_users(const Config& config, acl::StoredUsers users) {
  std::error_code error;
  const auto edited = std::filesystem::last_write_time(config.acl.file, error).time_since_epoch();
  const std::string time = config.acl.file.empty() ? "" : std::to_string(edited.count());
  users.emplace(acl::kDefaultUser, acl::encode(acl::open_user()));
  UserHashes hashes;
  for (const auto& [name, user] : users) hashes[name] = acl::hash_password(user + time);
  return hashes;
}

void add_users_command(const NodeServices& node, storage::View& view, LoggedCommands& commands) {
  const FeatureLevel level = view.applied_state().configuration->level;
  const bool is_first = !acl::has_stored_users(view);
  if (is_first && level.has_settings()) return;
  const acl::StoredUsers users =
      is_first ? node.initial_users
               : users_after_earlier_edits(node, view).value_or(acl::StoredUsers());
  std::vector<std::string> words{"users", is_first ? "INITIAL" : "REPLACE"};
  for (const auto& [name, user] : users) words.push_back(user);
  if (!users.empty()) commands.push_back(std::move(words));
}

void add_password_command(const NodeServices& node, storage::View& view,
                          const command::Settings& wanted, LoggedCommands& commands) {
  const raft::Configuration cluster = *view.applied_state().configuration;
  const Config& started = node.settings.started();
  acl::PasswordReport report{.node = node.identity.node.value(),
                             .run = node.identity.run | 1,
                             .joins = !started.raft.join.empty(),
                             .option = hashes_of_requirepass(*node.settings.snapshot())};
  if (!started.server.requirepass.empty()) report.started = hashes_of_requirepass(started).front();
  const bool is_due = acl::SharedPassword::read(view).awaits(
      report, cluster, acl::needs_no_login(acl::read_users(view)));
  if (wanted.contains(setting::kPassword)) {
    report.wanted = command::password_hashes_of(command::setting_in(wanted, setting::kPassword));
  } else if (!is_due) {
    return;
  } else if (started.redis.ignores_requirepass && cluster.members.size() == 1) {
    report.wanted.emplace();
  }
  commands.push_back({"users", "PASSWORD", acl::encode(report)});
}

void add_cache_command(const NodeServices& node, storage::View& view, bool joins,
                       const command::Settings& wanted, LoggedCommands& commands) {
  const Config& started = node.settings.started();
  command::Settings options = settings_of(started);
  std::erase_if(options, [](const auto& option) { return option.second.empty(); });
  const command::CacheReport report{.node = node.identity.node.value(),
                                    .joins = joins,
                                    .start = {command::changed_cache_options({}, options),
                                              started.given.cache_policy, node.registry_prefixes},
                                    .wanted = command::changed_cache_options({}, wanted)};
  if (report.wanted != command::CacheOptions() ||
      command::ReportedCaches::read(view).awaits(report)) {
    commands.push_back({"cacheoptions", report.encode()});
  }
}

void add_secrets_command(const char* how, std::string_view value, LoggedCommands& commands) {
  std::vector<std::string> words = command::prefixes_of(value);
  words.insert(words.begin(), {"secretprefixes", how});
  commands.push_back(std::move(words));
}

}  // namespace

LoggedCommands earlier_commands(const NodeServices& node, storage::View& view, bool joins,
                                const command::Settings& wanted) {
  const FeatureLevel level = view.applied_state().configuration->level;
  LoggedCommands commands;
  if (node.settings_progress.reported.load() < report_form_of(level)) {
    add_users_command(node, view, commands);
    const std::string secrets = settings_of(node.settings.started())[setting::kSecret];
    if (!level.has_settings() && !secrets.empty()) {
      add_secrets_command("ADD", secrets, commands);
    }
  }
  add_cache_command(node, view, joins, wanted, commands);
  if (wanted.contains(setting::kSecret)) {
    add_secrets_command("SET", command::setting_in(wanted, setting::kSecret), commands);
  }
  if (const auto letters = wanted.find(setting::kNotify); letters != wanted.end()) {
    commands.push_back({"shareoption", letters->first, letters->second});
  }
  add_password_command(node, view, wanted, commands);
  return commands;
}

bool has_earlier_start(const NodeServices& node, storage::View& view) {
  const uint64_t id = node.identity.node.value();
  return acl::SharedPassword::read(view).knows(id) ||
         command::ReportedCaches::read(view).knows(id) || has_users_record(node.settings.started());
}

bool has_users_record(const Config& config) {
  std::error_code error;
  return std::filesystem::exists(users_record_path(config), error);
}

std::optional<acl::StoredUsers> users_after_earlier_edits(const NodeServices& node,
                                                          storage::View& view) {
  const Config& config = node.settings.started();
  const command::UserSource source = user_source_of(config, node.settings.has_file());
  std::ifstream file(users_record_path(config));
  if (!file.is_open() || source == command::UserSource::kUnknown ||
      node.settings_progress.reported.load() != ReportForm::kNone ||
      view.applied_state().configuration->members.size() != 1) {
    return std::nullopt;
  }
  UserHashes recorded;
  for (std::string name, hash; file >> name >> hash;) recorded[name] = hash;
  const UserHashes hashes = hashes_of_users(config, node.initial_users);
  if (hashes == recorded) return std::nullopt;
  acl::StoredUsers users = acl::read_users(view);
  command::Settings edits = command::user_settings(node.initial_users);
  for (const auto& [name, user] : users) {
    if (!config.acl.file.empty() || recorded.contains(name))
      edits.emplace(setting::kUser + name, "");
  }
  for (const auto& [name, hash] : hashes) {
    if (config.acl.file.empty() && recorded[name] == hash) edits.erase(setting::kUser + name);
  }
  return command::changed_users(std::move(users), edits);
}

void update_earlier_record(const Config& config, FeatureLevel level,
                           const command::Settings& users) {
  const std::string path = users_record_path(config);
  std::error_code error;
  if (level.has_settings()) return void(std::filesystem::remove(path, error));
  const bool lists_users = config.redis.replaced || config.redis.names_users;
  if (!lists_users) return;
  std::string text;
  for (const auto& [name, hash] : hashes_of_users(config, command::changed_users({}, users))) {
    text += fmt::format("{} {}\n", name, hash);
  }
  if (const Status saved = replace_file(path, text); !saved) {
    log_warning("a restart would undo later changes to the users: {}", saved.error().message);
  }
}

}  // namespace kvorum::server

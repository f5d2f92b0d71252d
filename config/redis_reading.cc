#include "config/redis_reading.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "base/file_text.h"
#include "base/letter_case.h"
#include "config/read_back.h"
#include "config/read_file.h"
#include "config/redis_persistence.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

// Also ends a file that includes itself.
constexpr int kConfFilesMax = 256;

std::string unknown_directive(const Directive& directive) {
  std::vector<std::string> names;
  for (const Option& option : directive_options()) names.push_back(option.config_name);
  // The rest may be a secret, as in `requirepass=…`.
  const std::string name = directive.name.substr(
      0, std::min<size_t>(directive.name.find_first_not_of(kNameCharacters), 100));
  if (name != directive.name) {
    return fmt::format("{}expected a name, a space and a value", directive.place);
  }
  return fmt::format("{}unknown option '{}'{}", directive.place, name, suggestion(name, names));
}

MaybeError read_any_value(RedisReading& reading, const Option& option, std::string_view text) {
  MaybeError wrong = option.read_value != nullptr ? option.read_value(reading, option, text)
                                                  : option.value.parse(reading.config, text);
  if (!wrong) note_spelling(reading.config, option, text);
  return wrong;
}

void note_read(RedisReading& reading, const Option& option, const std::string& name,
               std::string_view text) {
  if (!option.has_effect) reading.without_effect.insert(name);
  reading.last_values[name] = text;
}

// As in Redis, rules for the default user replace `requirepass`. It stays if they need no password.
void settle_users(RedisReading& reading) {
  Config& config = reading.config;
  std::vector<std::vector<std::string>> users = config.redis.users;
  config.redis.names_users = !users.empty() || !reading.last("aclfile").empty();
  if (!config.acl.file.empty() && !users.empty()) {
    reading.errors.emplace_back("users are given both with `user` and in aclfile: choose one");
  }
  std::error_code error;
  const std::filesystem::path path = reading.path_of(config.acl.file);
  if (!reading.last("aclfile").empty() && std::filesystem::is_regular_file(path, error)) {
    const std::string file = read_text_file(path).value_or("");
    for (std::string_view rest = file; !rest.empty();) {
      const std::vector<std::string> words = split_words(take_line(rest));
      if (words.size() > 1 && words[0] == "user")
        users.emplace_back(words.begin() + 1, words.end());
    }
  }
  for (const std::vector<std::string>& user : users) {
    if (user.front() != "default") continue;
    bool is_open = false;
    for (const std::string& rule : user) {
      const std::string word = lower_case(rule);
      const bool closes =
          word.starts_with('>') || word.starts_with('#') || word == "reset" || word == "resetpass";
      is_open = word == "nopass" || (is_open && !closes);
    }
    if (is_open) continue;
    config.redis.protects_default_user = true;
    if (config.server.requirepass.empty()) continue;
    reading.without_effect.insert("requirepass");
    config.redis.ignores_requirepass = true;
    config.server.requirepass.clear();
  }
}

void settle_memory(RedisReading& reading) {
  Config& config = reading.config;
  if (const std::string share = reading.last("maxmemory-clients"); share.ends_with('%')) {
    const int64_t percent = parse_integer(share.substr(0, share.size() - 1)).value_or(0);
    const uint64_t budget = config.cache.max_bytes != 0 ? config.storage.cache_bytes : 0;
    config.server.max_pending_bytes = budget / 100 * static_cast<uint64_t>(percent);
    note_spelling(config, *find_config_name("maxmemory-clients"), share);
  }
}

void settle_peer_port(RedisReading& reading) {
  Config& config = reading.config;
  if (config.redis.replaced && config.tls.peers && !wants_members(config)) {
    config.tls.peers = false;
    reading.without_effect.insert("tls-cluster");
  }
  // That default is for clients, but the option also guards a peer port without credentials.
  if (reading.open_by_default && reading.last("protected-mode").empty() && wants_members(config) &&
      config.raft.secret.empty() && !config.tls.peers) {
    config.server.protected_mode = true;
  }
}

// Each shard would otherwise claim all slots, and clients would miss most of their keys.
void settle_cluster(RedisReading& reading) {
  if (lower_case(reading.last("cluster-enabled")) != "yes") return;
  const std::string name = reading.last("cluster-config-file");
  const std::string path = reading.path_of(name.empty() ? "nodes.conf" : name);
  const std::string nodes = read_file(path).value_or("");
  for (std::string_view rest = nodes; !rest.empty();) {
    const std::vector<std::string> words = split_words(take_line(rest));
    if (words.empty() || words[0] == "vars" || std::ranges::count(words, "myself") > 0) continue;
    return reading.errors.push_back(fmt::format(
        "{} lists other members of a Redis Cluster, so this folder has only a part of the keys. "
        "Start kvorum with an empty dir, and copy all keys with 'kvorum import redis://<member>'",
        path));
  }
}

void settle_process(RedisReading& reading) {
  Config& config = reading.config;
  const std::string supervised = lower_case(reading.last("supervised"));
  if (supervised == "systemd" || (supervised == "auto" && std::getenv("NOTIFY_SOCKET") != nullptr))
    config.redis.daemonize = false;
  if (reading.last("pidfile").empty()) return;
  // Redis' own example names a folder that few users can write to.
  const std::filesystem::path file = reading.path_of(config.server.pid_file);
  if (::access(file.c_str(), W_OK) == 0 || ::access(file.parent_path().c_str(), W_OK) == 0) return;
  reading.warnings.push_back(fmt::format("can't write the pidfile {}", file.string()));
  config.server.pid_file.clear();
}

}  // namespace

void RedisReading::use_redis_defaults() {
  config.redis.replaced = true;
  config.redis.dir = whole_path(".");
  config.server.bind = {"*", "-::*"};
  // The container images of Redis and Valkey have this default, and so has ours.
  const char* protects = std::getenv("KVORUM_REDIS_PROTECTED_MODE");
  open_by_default = protects != nullptr && std::string_view(protects) == "no";
  config.server.protected_mode = !open_by_default;
}

void RedisReading::read_conf(const std::string& path) {
  if (++files_read > kConfFilesMax) {
    if (files_read > kConfFilesMax + 1) return;
    return errors.push_back(fmt::format(
        "{}: more than {} files are included; does one include itself?", path, kConfFilesMax));
  }
  const Result<std::string> text = read_text_file(path == "-" ? "/dev/stdin" : path);
  if (!text) return errors.push_back(text.error().message);
  const Result<std::vector<Directive>> directives = parse_redis_conf(*text, path);
  if (!directives) return errors.push_back(directives.error().message);
  for (const Directive& directive : *directives) read(directive);
}

void RedisReading::read(const Directive& directive) {
  const Option* option = find_directive(directive.name);
  if (option == nullptr) return errors.push_back(unknown_directive(directive));
  Status status;
  if (directive.values.empty() && directive.name != "save" && directive.name != "sentinel") {
    status = fail("needs a value");
  } else if (directive.values.size() > 1 && !option->value.is_list && !option->has_words) {
    status = fail("takes one value; put a value with spaces between quotes");
  } else if (option->read_directive != nullptr && directive.name != option->path) {
    status = option->read_directive(*this, directive);
  } else if (option->value.parse != nullptr) {
    status = parse(directive, directive.text());
  }
  if (!status) {
    return errors.push_back(
        fmt::format("{}{} {}", directive.place, directive.name, status.error().message));
  }
  note_read(*this, *option, directive.name, directive.text());
}

MaybeError RedisReading::change(const Option& option, std::string_view text) {
  MaybeError wrong = read_any_value(*this, option, text);
  if (!wrong) note_read(*this, option, option.config_name, text);
  return wrong;
}

Status RedisReading::parse(const Directive& directive, std::string_view text) {
  const Option& option = *find_directive(directive.name);
  const MaybeError wrong = read_any_value(*this, option, text);
  if (!wrong) return ok();
  if (wrong->expected.empty()) return fail("is refused: {}", wrong->redis);
  if (option.value.is_secret) return fail("must be {}", wrong->expected);
  return fail("must be {}, but is {}", wrong->expected, quote(text));
}

std::filesystem::path RedisReading::path_of(const std::string& path) const {
  return std::filesystem::path(config.redis.dir) / path;
}

std::string RedisReading::last(const std::string& name) const {
  const auto found = last_values.find(name);
  return found == last_values.end() ? std::string() : found->second;
}

void RedisReading::finish(bool has_data_dir) {
  has_data_dir |= last_values.contains("node.data_dir");
  if (config.redis.dir.empty() && !has_data_dir && !last_values.empty())
    config.redis.dir = whole_path(".");
  std::error_code error;
  if (has_data_dir && !config.redis.dir.empty()) {
    // Adding `dir` to the options of an existing node must not move its data folder.
    config.node.data_dir = whole_path(config.node.data_dir);
  } else if (!config.redis.dir.empty()) {
    const bool is_data_folder =
        std::filesystem::is_regular_file(path_of("identity"), error) &&
        !std::filesystem::exists(path_of(config.node.data_dir) / "identity", error);
    config.node.data_dir = whole_path(path_of(is_data_folder ? "." : config.node.data_dir));
  }
  // `kvorum backup` would derive it from CONFIG GET dir, which is now Redis' folder.
  if (!config.redis.dir.empty() && config.node.backup_dir.empty())
    config.node.backup_dir = backup_folder_of(config);
  settle_users(*this);
  settle_memory(*this);
  settle_peer_port(*this);
  settle_cluster(*this);
  settle_process(*this);
  // CONFIG GET tells how writes are really stored. Only CONFIG SET makes it read back other values.
  config.tuning.erase("appendonly");
  config.tuning_texts.erase("appendfsync");
  if (config.redis.dir.empty()) {
    config.tuning_texts.erase("save");
  } else {
    config.tuning_texts.try_emplace("save", kDefaultSavePoints);
  }
  warn_of_ignored();
}

void RedisReading::warn_of_ignored() {
  const bool saves_nothing = last_values.contains("save") && last("save").empty();
  if (!config.redis.appendonly && (saves_nothing || !last("appendonly").empty())) {
    warnings.emplace_back(
        "persistence cannot be turned off: all keys are kept on disk, and survive a restart");
  }
  // Only a node with Redis' folder writes Redis' files.
  for (const char* name : {"save", "shutdown-on-sigint", "shutdown-on-sigterm"}) {
    if (config.redis.dir.empty() && last_values.contains(name)) without_effect.insert(name);
  }
  if (without_effect.empty()) return;
  warnings.push_back(
      fmt::format("these options of Redis have no effect: {}", fmt::join(without_effect, ", ")));
}

}  // namespace kvorum::config

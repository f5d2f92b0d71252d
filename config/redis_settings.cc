// What the values of Redis' options mean here, for redis.conf, Redis' flags and CONFIG SET alike.

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"
#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/redis_persistence.h"
#include "config/redis_reading.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

Option& existing_row(Rows& rows, std::string_view name) {
  const auto found = std::ranges::find(rows, name, &Option::config_name);
  CHECK(found != rows.end(), "{} has no row", name);
  return *found;
}

// Persistence. Every write is synced whatever `appendonly` and `appendfsync` say, and CONFIG GET
// tells so until a program sets them.

Value appendonly_value() {
  const auto get = [](const Config& config) -> int64_t {
    return config.redis.appendonly || !config.tuning.contains("appendonly") ? 1 : 0;
  };
  return strict_yes_no(get, [](Config& config, int64_t yes) {
    config.tuning["appendonly"] = yes;
    config.redis.appendonly = yes != 0;
  });
}

MaybeError read_appendfsync(RedisReading& reading, const Option& option, std::string_view text) {
  if (lower_case(text) != "always") reading.without_effect.insert(option.config_name);
  return option.value.parse(reading.config, text);
}

MaybeError check_save_points(std::string_view text) {
  if (parse_save_points(text)) return std::nullopt;
  return ValueError{"pairs of seconds and changes, or \"\"", "Invalid save parameters"};
}

Value file_name_value(TextField field) {
  return restricted(text(field),
                    [](const std::string& name) { return name.find('/') == std::string::npos; },
                    {"a name in `dir`, not a path", "argument can't be a path, just a filename"});
}

void add_persistence(Rows& rows) {
  add_setting(rows, "appendonly", kAtRunTime, appendonly_value());
  add_setting(rows, "appendfsync", kAtRunTime,
              remembered_choice("appendfsync", "always", "everysec, always, no"))
      .read_value = read_appendfsync;
  add_setting(rows, "save", kAtRunTime, remembered_text("save", "", check_save_points));
  add_setting(rows, "aof-load-truncated", kAtRunTime, strict_yes_no(FIELD(redis.loads_truncated)));
  add_setting(rows, "dbfilename", Change::kProtected, file_name_value(FIELD(redis.dump_file)));
  add_setting(rows, "appenddirname", kAtStart, file_name_value(FIELD(redis.aof_folder)));
  add_setting(rows, "appendfilename", kAtStart, file_name_value(FIELD(redis.aof_file)));
  existing_row(rows, "dir").change = Change::kProtected;
}

// The process

MaybeError read_log_format(RedisReading& reading, const Option& option, std::string_view text) {
  if (lower_case(text) == "logfmt") reading.without_effect.insert(option.config_name);
  return option.value.parse(reading.config, text);
}

void add_process(Rows& rows) {
  constexpr auto kText = static_cast<int64_t>(LogFormat::kText);
  constexpr auto kJson = static_cast<int64_t>(LogFormat::kJson);
  add_setting(rows, "log-format", Change::kToSame,
              choice(FIELD(log.format), {{"legacy", kText}, {"logfmt", kText}, {"json", kJson}}))
      .read_value = read_log_format;
  std::vector<std::pair<std::string, int64_t>> facilities = {{"user", 1}};
  for (int i = 0; i < 8; ++i) facilities.emplace_back(fmt::format("local{}", i), 16 + i);
  add_setting(rows, "syslog-enabled", kAtStart, strict_yes_no(FIELD(log.syslog)));
  add_setting(rows, "syslog-ident", kAtStart, text(FIELD(log.syslog_ident)));
  add_setting(rows, "syslog-facility", kAtStart, choice(FIELD(log.syslog_facility), facilities));
  add_setting(rows, "daemonize", kAtStart, strict_yes_no(FIELD(redis.daemonize)));
  add_setting(rows, "supervised", kAtStart,
              remembered_choice("supervised", "no", "no, auto, systemd"));
  static_assert(static_cast<int>(ServerMode::kCluster) == 1);
  add_setting(rows, "cluster-enabled", kAtStart, strict_yes_no(FIELD(server.mode)));
}

// Limits

// A lower limit is no reason to refuse the value.
MaybeError read_limit(RedisReading& reading, const Option& option, std::string_view text) {
  const Value& value = option.value;
  const std::optional<int64_t> wanted = parse_bytes(text);
  if (wanted <= value.high) return value.parse(reading.config, text);
  reading.warnings.push_back(fmt::format("{} is {} instead of {}, because kvorum allows no more",
                                         option.config_name, value.high, *wanted));
  return value.parse(reading.config, std::to_string(value.high));
}

// RedisReading::finish() applies a percentage again, because maxmemory may follow.
MaybeError read_clients_memory(RedisReading& reading, const Option& option, std::string_view text) {
  if (!text.ends_with('%')) return read_limit(reading, option, text);
  const int64_t percent = parse_integer(text.substr(0, text.size() - 1)).value_or(-1);
  if (percent < 0 || percent > 100) {
    return ValueError{"a size, or from 0% to 100%",
                      "percentage argument must be less or equal to 100"};
  }
  Config& config = reading.config;
  // As at a start, where it is a share of the memory budget.
  const uint64_t limit = config.cache.max_bytes;
  const uint64_t budget = limit == 0 ? 0 : std::clamp<uint64_t>(limit, 64 * kMiB, kTiB);
  config.server.max_pending_bytes = budget / 100 * static_cast<uint64_t>(percent);
  return std::nullopt;
}

MaybeError read_output_limits(RedisReading& reading, const Option& option, std::string_view text) {
  const std::vector<std::string> words = split_words(lower_case(text));
  if (words.size() % 4 != 0) return option.value.parse(reading.config, text);
  for (auto at = words.begin(); at != words.end(); at += 4) {
    const bool is_ignored = *at == "replica" || *at == "slave";
    Config ignored;
    const std::string limit =
        fmt::format("{} {}", is_ignored ? "normal" : *at, fmt::join(at + 1, at + 4, " "));
    if (MaybeError wrong = option.value.parse(is_ignored ? ignored : reading.config, limit))
      return wrong;
    if (!is_ignored) continue;
    reading.without_effect.insert(option.config_name + " " + *at);
    reading.config.tuning_texts[option.config_name] =
        find_path("server.output_buffer_normal")->value.config_text(ignored);
  }
  return std::nullopt;
}

// read_back() adds the class of replicas.
Value output_limits_value() {
  return limits_by_class({{"normal", FIELD(server.output_buffer_normal)},
                          {"pubsub", FIELD(server.output_buffer_pubsub)}});
}

void add_redis_limits(Rows& rows) {
  for (const char* name : {"databases", "io-threads", "maxclients", "tcp-backlog", "tcp-keepalive",
                           "proto-max-bulk-len", "client-query-buffer-limit", "slowlog-max-len",
                           "acllog-max-len", "commandlog-large-request-max-len",
                           "commandlog-large-reply-max-len", "commandlog-slow-execution-max-len"}) {
    existing_row(rows, name).read_value = read_limit;
  }
  existing_row(rows, "maxmemory-clients").read_value = read_clients_memory;
  add_setting(rows, "client-output-buffer-limit", kAtRunTime, output_limits_value()).read_value =
      read_output_limits;
}

// Access

MaybeError read_tls_protocols(RedisReading& reading, const Option& option, std::string_view text) {
  std::string versions = text.empty() ? "TLSv1.2 TLSv1.3" : "";
  for (const std::string& version : split_words(text)) {
    if (lower_case(version) == "tlsv1" || lower_case(version) == "tlsv1.1") {
      reading.without_effect.insert(option.config_name + " " + version);
    } else {
      versions += version + " ";
    }
  }
  return option.value.parse(reading.config, versions);
}

MaybeError read_pubsub_default(RedisReading& reading, const Option& option, std::string_view text) {
  if (lower_case(text) == "allchannels") {
    reading.warnings.emplace_back(
        "acl-pubsub-default applies only to the users of `user` lines and the aclfile: give ACL "
        "SETUSER the rule allchannels");
  }
  return option.value.parse(reading.config, text);
}

void add_access(Rows& rows) {
  existing_row(rows, "tls-protocols").read_value = read_tls_protocols;
  add_setting(
      rows, "acl-pubsub-default", kAtRunTime,
      choice(FIELD(redis.users_get_all_channels), {{"allchannels", 1}, {"resetchannels", 0}}))
      .read_value = read_pubsub_default;
  for (const char* name : {"port", "bind", "tls-port", "tls-cluster"})
    existing_row(rows, name).change = Change::kToSame;
}

// Refusals

struct Unsafe {
  std::string_view names;
  Change change;
  const char* shown;
  std::string_view harmless;  // the value that turns it off
  const char* advice;
};

constexpr Unsafe kUnsafe[] = {
    {"replicaof slaveof", kAtStart, "", "no one",
     "this node would accept writes and never get the primary's. Copy a Redis with 'kvorum "
     "import', and add kvorum nodes with --join"},
    {"min-replicas-to-write min-slaves-to-write", kAtRunTime, "0", "0",
     "a write needs a majority of the members, however few they are. Run three nodes with --join, "
     "and remove this option"},
    {"unixsocketgroup", kAtStart, "", "",
     "the socket would belong to another group. Give its folder that group and the setgid bit"},
    {"socket-mark-id", kAtStart, "0", "0",
     "firewall rules would not see the mark. Match the port or the user"},
};

void add_refusals(Rows& rows) {
  for (const Unsafe& each : kUnsafe) {
    const auto show = [&each](const Config&) { return each.shown; };
    const auto parse = [&each](Config&, std::string_view text) -> MaybeError {
      if (text.empty() || lower_case(text) == each.harmless) return std::nullopt;
      return ValueError{"", each.advice};
    };
    for (const std::string& name : split_words(each.names))
      add_setting(rows, name, each.change, {"FACT", parse, show, show});
  }
}

}  // namespace

void add_redis_settings(Rows& rows) {
  add_persistence(rows);
  add_process(rows);
  add_redis_limits(rows);
  add_access(rows);
  add_refusals(rows);
}

}  // namespace kvorum::config

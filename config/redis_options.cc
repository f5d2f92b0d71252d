// The rows for the options of Redis and Valkey that have no plain counterpart here.

#include <fmt/format.h>
#include <glob.h>

#include <algorithm>

#include "base/check.h"
#include "config/option_rows.h"
#include "config/redis_reading.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

// Ignoring these opens nothing and loses no data. CONFIG does not know them, because it would
// report values that do not hold.
constexpr std::string_view kWithoutEffect =
    "always-show-logo aof-disable-auto-gc aof-load-corrupt-tail-max-size aof-rewrite-cpulist "
    "aof_rewrite_cpulist array-slice-size array-sparse-kmax array-sparse-kmin availability-zone "
    "bgsave-cpulist bgsave_cpulist bind-source-addr bio-cpulist bio_cpulist busy-reply-threshold "
    "cluster-allow-pubsubshard-when-down cluster-allow-reads-when-down "
    "cluster-allow-replica-migration cluster-announce-bus-port cluster-announce-client-ipv4 "
    "cluster-announce-client-ipv6 cluster-announce-client-port cluster-announce-client-tls-port "
    "cluster-announce-hostname cluster-announce-human-nodename cluster-announce-ip "
    "cluster-announce-port cluster-announce-tls-port cluster-blacklist-ttl "
    "cluster-compatibility-sample-ratio cluster-config-file cluster-config-save-behavior "
    "cluster-databases cluster-link-sendbuf-limit cluster-manual-failover-timeout "
    "cluster-migration-barrier cluster-node-timeout cluster-port cluster-preferred-endpoint-type "
    "cluster-replica-no-failover cluster-replica-validity-factor cluster-require-full-coverage "
    "cluster-slave-no-failover cluster-slave-validity-factor "
    "cluster-slot-migration-handoff-max-lag-bytes cluster-slot-migration-log-max-len "
    "cluster-slot-migration-write-pause-timeout cluster-slot-stats-enabled crash-log-enabled "
    "crash-memcheck-enabled disable-thp dual-channel-replication-enabled enable-module-command "
    "enable-protected-configs events-per-io-thread extended-redis-compatibility gopher-enabled "
    "hash-seed hide-user-data-from-log hll-sparse-max-bytes ignore-warnings import-mode "
    "io-threads-do-reads key-memory-histograms latency-tracking latency-tracking-info-percentiles "
    "list-max-ziplist-entries list-max-ziplist-value locale-collate log-timestamp-format "
    "lua-enable-deprecated-api lua-enable-insecure-api lua-replicate-commands lua-time-limit "
    "masterauth masteruser max-new-connections-per-cycle max-new-tls-connections-per-cycle "
    "min-replicas-max-lag min-slaves-max-lag mptcp oom-score-adj oom-score-adj-values primaryauth "
    "primaryuser proc-title-template propagation-error-behavior rdb-version-check rdbchecksum "
    "rdma-bind rdma-completion-vector rdma-port rdma-rx-size repl-diskless-load repl-mptcp "
    "repl-rdb-channel replica-announce-ip replica-announce-port replica-announced "
    "replica-full-sync-buffer-limit replica-ignore-disk-write-errors replica-ignore-maxmemory "
    "replica-priority replica-read-only replica-serve-stale-data sanitize-dump-payload "
    "server-cpulist server_cpulist set-proc-title shutdown-on-sigint shutdown-on-sigterm "
    "shutdown-timeout slave-announce-ip slave-announce-port slave-ignore-maxmemory slave-priority "
    "slave-read-only slave-serve-stale-data slot-migration-max-failover-repl-bytes "
    "slowlog-entry-max-argc slowlog-entry-max-string-len stream-idmp-duration stream-idmp-maxsize "
    "stream-node-max-bytes stream-node-max-entries syslog-enabled syslog-facility syslog-ident "
    "tls-auto-reload-interval tls-client-cert-file tls-client-key-file tls-client-key-file-pass "
    "tls-dh-params-file tls-prefer-server-ciphers tls-replication tls-session-cache-size "
    "tls-session-cache-timeout tls-session-caching vset-force-single-threaded-execution "
    "watchdog-period";

constexpr int64_t kBudgetBytesMin = 64 * kMiB;

Status read_yes_or_no(const Directive& directive, bool& yes) {
  const std::string word = to_lower(directive.text());
  yes = word == "yes";
  return yes || word == "no" ? ok() : fail("must be yes or no");
}

Status check_choice(const Directive& directive, std::string_view choices) {
  if (std::ranges::count(split_words(choices), to_lower(directive.text())) > 0) return ok();
  return fail("must be one of {}", choices);
}

template <bool Config::Redis::*kMember>
Status read_switch(RedisReading& reading, const Directive& directive) {
  return read_yes_or_no(directive, reading.config.redis.*kMember);
}

// Files

template <std::string Config::Redis::*kMember>
Status read_file_name(RedisReading& reading, const Directive& directive) {
  const std::string& name = reading.config.redis.*kMember = directive.text();
  return name.find('/') == std::string::npos ? ok() : fail("must be a name in `dir`, not a path");
}

// As in Redis, it must exist. A missing one is often a volume that is not mounted.
Status read_dir(RedisReading& reading, const Directive& directive) {
  std::error_code error;
  const auto folder = std::filesystem::canonical(reading.path_of(directive.text()), error);
  if (error || !std::filesystem::is_directory(folder, error)) {
    return fail("must be an existing folder, but is {}", quote(directive.text()));
  }
  reading.config.redis.dir = folder;
  return ok();
}

Status read_include(RedisReading& reading, const Directive& directive) {
  const std::string path = reading.path_of(directive.text());
  std::vector<std::string> files{path};
  if (directive.text().find_first_of("*?[") != std::string::npos) {
    glob_t found{};
    ::glob(path.c_str(), 0, nullptr, &found);
    files.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
    globfree(&found);
  }
  for (const std::string& file : files) reading.read_conf(file);
  return ok();
}

Status read_save(RedisReading& reading, const Directive& directive) {
  const std::vector<std::string> words = split_words(directive.text());
  const auto is_count = [](const std::string& word) { return parse_integer(word) >= 0; };
  if (words.size() % 2 != 0 || !std::ranges::all_of(words, is_count)) {
    return fail("must be pairs of seconds and changes, or \"\"");
  }
  reading.without_effect.insert(directive.name);
  return ok();
}

Status read_appendfsync(RedisReading& reading, const Directive& directive) {
  if (!reading.parse(directive, directive.text())) reading.without_effect.insert(directive.name);
  return check_choice(directive, "always, everysec, no");
}

// Redis leaves rotation to other programs, and the file may be a device.
Status read_logfile(RedisReading& reading, const Directive& directive) {
  const std::string path = directive.text();
  reading.config.log.rotate_bytes = 0;
  reading.config.log.follows_path = true;
  return reading.parse(directive, path == "/dev/stdout" || path == "/dev/stderr" ? "" : path);
}

Status read_log_format(RedisReading& reading, const Directive& directive) {
  const std::string format = to_lower(directive.text());
  reading.config.log.format = format == "json" ? LogFormat::kJson : LogFormat::kText;
  if (format == "logfmt") reading.without_effect.insert(directive.name);
  return check_choice(directive, "legacy, logfmt, json");
}

Status read_supervised(RedisReading&, const Directive& directive) {
  return check_choice(directive, "no, auto, systemd");
}

// Limits

// A lower limit is no reason to refuse the start.
Status read_limit(RedisReading& reading, const Directive& directive) {
  const int64_t high = find_directive(directive.name)->value.high;
  if (parse_bytes(directive.text()) <= high) return reading.parse(directive, directive.text());
  reading.warnings.push_back(fmt::format("{} is {} instead of {}, because kvorum allows no more",
                                         directive.name, high, directive.text()));
  return reading.parse(directive, std::to_string(high));
}

Status read_maxmemory(RedisReading& reading, const Directive& directive) {
  const std::optional<int64_t> wanted = parse_bytes(directive.text());
  if (!wanted) return fail("must be a size such as 512mb, but is {}", quote(directive.text()));
  const int64_t high = find_path("storage.cache_bytes")->value.high;
  const int64_t budget = *wanted == 0 ? 0 : std::clamp(*wanted, kBudgetBytesMin, high);
  Config& config = reading.config;
  config.redis.maxmemory = config.storage.cache_bytes = static_cast<uint64_t>(budget);
  if (budget == *wanted) return ok();
  reading.warnings.push_back(
      fmt::format("maxmemory is {} instead of {}: the nearest possible budget",
                  format_bytes(config.redis.maxmemory), directive.text()));
  return ok();
}

Status read_policy(RedisReading&, const Directive& directive) {
  return check_choice(directive,
                      "noeviction, allkeys-lru, allkeys-lfu, allkeys-lrm, allkeys-random, "
                      "volatile-lru, volatile-lfu, volatile-lrm, volatile-random, volatile-ttl");
}

// RedisReading::finish() applies a percentage of maxmemory.
Status read_clients_memory(RedisReading& reading, const Directive& directive) {
  const std::string text = directive.text();
  if (!text.ends_with('%')) return read_limit(reading, directive);
  const std::optional<int64_t> percent = parse_integer(text.substr(0, text.size() - 1));
  return percent >= 0 && percent <= 100 ? ok() : fail("must be a size, or from 0% to 100%");
}

Status read_output_limits(RedisReading& reading, const Directive& directive) {
  const std::vector<std::string> words = split_words(to_lower(directive.text()));
  if (words.size() % 4 != 0) return reading.parse(directive, directive.text());
  Status status;
  for (auto at = words.begin(); status && at != words.end(); at += 4) {
    if (*at == "replica" || *at == "slave") {
      reading.without_effect.insert(directive.name + " " + *at);
    } else {
      status = reading.parse(directive, fmt::format("{}", fmt::join(at, at + 4, " ")));
    }
  }
  return status;
}

// Access

Status read_tls_protocols(RedisReading& reading, const Directive& directive) {
  std::string versions = directive.text().empty() ? "TLSv1.2 TLSv1.3" : "";
  for (const std::string& version : split_words(directive.text())) {
    if (to_lower(version) == "tlsv1" || to_lower(version) == "tlsv1.1") {
      reading.without_effect.insert(directive.name + " " + version);
    } else {
      versions += version + " ";
    }
  }
  return reading.parse(directive, versions.empty() ? directive.text() : versions);
}

Status read_user(RedisReading& reading, const Directive& directive) {
  reading.config.redis.users.push_back(directive.values);
  return ok();
}

Status read_pubsub_default(RedisReading& reading, const Directive& directive) {
  reading.config.redis.users_get_all_channels = to_lower(directive.text()) == "allchannels";
  return check_choice(directive, "allchannels, resetchannels");
}

Status read_rename(RedisReading& reading, const Directive& directive) {
  const std::vector<std::string>& names = directive.values;
  if (names.size() != 2) return fail("needs a command and its new name, or \"\" to disable it");
  reading.config.redis.renamed.emplace_back(to_lower(names[0]), to_lower(names[1]));
  return ok();
}

Status read_cluster_enabled(RedisReading& reading, const Directive& directive) {
  bool enabled = false;
  return read_yes_or_no(directive, enabled).map([&] {
    reading.config.server.mode = enabled ? ServerMode::kCluster : ServerMode::kStandalone;
  });
}

// Refusals

struct Unsafe {
  std::string_view names;
  std::string_view harmless;  // the value that turns it off
  std::string_view advice;
};

constexpr Unsafe kUnsafe[] = {
    {"replicaof slaveof", "no one",
     "this node would accept writes and never get the primary's. Copy a Redis with 'kvorum "
     "import', and add kvorum nodes with --join"},
    {"loadmodule", "", "kvorum has no modules. Remove it if no program uses the module"},
    {"min-replicas-to-write min-slaves-to-write", "0",
     "a write needs a majority of the members, however few they are. Run three nodes with --join, "
     "and remove this option"},
    {"unixsocketgroup", "",
     "the socket would belong to another group. Give its folder that group and the setgid bit"},
    {"socket-mark-id", "0", "firewall rules would not see the mark. Match the port or the user"},
};

Status refuse_unsafe(RedisReading&, const Directive& directive) {
  for (const Unsafe& each : kUnsafe) {
    if (std::ranges::count(split_words(each.names), directive.name) == 0) continue;
    if (to_lower(directive.text()) == each.harmless || directive.text().empty()) return ok();
    return fail("is refused: {}", each.advice);
  }
  return ok();
}

Status refuse_sentinel(RedisReading&, const Directive&) {
  return fail("is refused. {}", kSentinelAdvice);
}

// The table

constexpr std::pair<std::string_view, decltype(Option::read_directive)> kDirectives[] = {
    {"dir", read_dir},
    {"include", read_include},
    {"dbfilename", read_file_name<&Config::Redis::dump_file>},
    {"appenddirname", read_file_name<&Config::Redis::aof_folder>},
    {"appendfilename", read_file_name<&Config::Redis::aof_file>},
    {"appendonly", read_switch<&Config::Redis::appendonly>},
    {"aof-load-truncated", read_switch<&Config::Redis::loads_truncated>},
    {"save", read_save},
    {"appendfsync", read_appendfsync},
    {"logfile", read_logfile},
    {"log-format", read_log_format},
    {"daemonize", read_switch<&Config::Redis::daemonize>},
    {"supervised", read_supervised},
    {"databases io-threads maxclients tcp-backlog tcp-keepalive proto-max-bulk-len "
     "client-query-buffer-limit slowlog-max-len acllog-max-len",
     read_limit},
    {"maxmemory", read_maxmemory},
    {"maxmemory-policy", read_policy},
    {"maxmemory-clients", read_clients_memory},
    {"client-output-buffer-limit", read_output_limits},
    {"tls-protocols", read_tls_protocols},
    {"user", read_user},
    {"acl-pubsub-default", read_pubsub_default},
    {"rename-command", read_rename},
    {"cluster-enabled", read_cluster_enabled},
    {"sentinel", refuse_sentinel},
};

constexpr std::string_view kWithWords =
    "save client-output-buffer-limit user rename-command sentinel replicaof slaveof loadmodule "
    "latency-tracking-info-percentiles oom-score-adj-values rdma-bind shutdown-on-sigint "
    "shutdown-on-sigterm";
constexpr std::string_view kWithSecrets =
    "user rename-command masterauth primaryauth tls-client-key-file-pass";

// Adds a row without a value if there is none.
Option& row_named(Rows& rows, const std::string& name) {
  const auto found = std::ranges::find(rows, name, &Option::config_name);
  return found != rows.end() ? *found : rows.emplace_back(Option{"", name, "", kAtStart, {}, ""});
}

Value maxmemory_value() {
  Value value = bytes(FIELD(redis.maxmemory), 0, kIntMax);
  value.parse = [](Config& config, std::string_view text) -> MaybeError {
    if (parse_bytes(text) == static_cast<int64_t>(config.redis.maxmemory)) return std::nullopt;
    return ValueError{"the size at the start", "can't set immutable config"};
  };
  return value;
}

// What Redis' tools request with CONFIG.
void add_redis_values(Rows& rows) {
  rows.push_back({"", "client-output-buffer-limit", "", kAtRunTime,
                  limits_by_class({{"normal", FIELD(server.output_buffer_normal)},
                                   {"pubsub", FIELD(server.output_buffer_pubsub)}}),
                  ""});
  constexpr std::pair<const char*, const char*> kFacts[] = {
      {"appendonly", "yes"}, {"appendfsync", "always"}, {"save", ""}};
  for (auto [name, value] : kFacts) rows.push_back({"", name, "", kAtRunTime, fact(value), ""});
  rows.push_back({"", "maxmemory", "", kAtRunTime, maxmemory_value(), ""});
  rows.push_back({"", "maxmemory-policy", "", kAtRunTime, fact("noeviction"), ""});
  row_named(rows, "dir").value.config_text = [](const Config& config) {
    return config.redis.dir.empty() ? config.node.data_dir : config.redis.dir;
  };
}

}  // namespace

void add_redis_options(Rows& rows) {
  add_redis_values(rows);
  for (const std::string& name : split_words(kWithoutEffect)) {
    Option& row = row_named(rows, name);
    CHECK(row.value.parse == nullptr, "{} has two rows", name);
    row.has_effect = false;
  }
  for (const auto& [names, read] : kDirectives) {
    for (const std::string& name : split_words(names)) row_named(rows, name).read_directive = read;
  }
  for (const Unsafe& each : kUnsafe) {
    for (const std::string& name : split_words(each.names))
      row_named(rows, name).read_directive = refuse_unsafe;
  }
  for (const std::string& name : split_words(kWithWords)) row_named(rows, name).has_words = true;
  for (const std::string& name : split_words(kWithSecrets))
    row_named(rows, name).value.is_secret = true;
}

}  // namespace kvorum::config

// The options of Redis and Valkey that have no effect. Programs set them routinely, so their values
// are checked and remembered for CONFIG GET. ignored_protection.cc refuses the unsafe values.

#include <algorithm>
#include <charconv>

#include "base/letter_case.h"
#include "config/option_rows.h"
#include "config/text.h"

namespace kvorum::config {

namespace {

constexpr int64_t kInt32Max = std::numeric_limits<int32_t>::max();

struct Tuning {
  enum Kind : uint8_t { kNumber, kSize, kSwitch };

  const char* name = nullptr;
  Kind kind = kNumber;
  int64_t initial = 0;
  int64_t low = 0;
  int64_t high = kIntMax;
  const char* old_name = nullptr;
};

constexpr Tuning kTunings[] = {
    {"hash-max-listpack-entries", Tuning::kNumber, 512, 0, kIntMax, "hash-max-ziplist-entries"},
    {"hash-max-listpack-value", Tuning::kSize, 64, 0, kIntMax, "hash-max-ziplist-value"},
    {"zset-max-listpack-entries", Tuning::kNumber, 128, 0, kIntMax, "zset-max-ziplist-entries"},
    {"zset-max-listpack-value", Tuning::kSize, 64, 0, kIntMax, "zset-max-ziplist-value"},
    {"set-max-listpack-entries", Tuning::kNumber, 128},
    {"set-max-listpack-value", Tuning::kSize, 64},
    {"set-max-intset-entries", Tuning::kNumber, 512},
    {"list-max-listpack-size", Tuning::kNumber, -2, -kInt32Max - 1, kInt32Max,
     "list-max-ziplist-size"},
    {"list-compress-depth", Tuning::kNumber, 0, 0, kInt32Max},
    {"lazyfree-lazy-eviction", Tuning::kSwitch, 0},
    {"lazyfree-lazy-expire", Tuning::kSwitch, 0},
    {"lazyfree-lazy-server-del", Tuning::kSwitch, 0},
    {"lazyfree-lazy-user-del", Tuning::kSwitch, 0},
    {"lazyfree-lazy-user-flush", Tuning::kSwitch, 0},
    {"replica-lazy-flush", Tuning::kSwitch, 0, 0, 1, "slave-lazy-flush"},
    {"activedefrag", Tuning::kSwitch, 0},
    {"active-defrag-cycle-min", Tuning::kNumber, 1, 1, 99},
    {"active-defrag-cycle-max", Tuning::kNumber, 25, 1, 99},
    {"active-defrag-cycle-us", Tuning::kNumber, 500, 0, 100'000},
    {"active-defrag-threshold-lower", Tuning::kNumber, 10, 0, 1000},
    {"active-defrag-threshold-upper", Tuning::kNumber, 100, 0, 1000},
    {"active-defrag-max-scan-fields", Tuning::kNumber, 1000, 1, kIntMax},
    {"active-defrag-ignore-bytes", Tuning::kSize, 100 * kMiB},
    {"jemalloc-bg-thread", Tuning::kSwitch, 1},
    {"hz", Tuning::kNumber, 10, 0, kInt32Max},
    {"dynamic-hz", Tuning::kSwitch, 1},
    {"activerehashing", Tuning::kSwitch, 1},
    {"active-expire-effort", Tuning::kNumber, 1, 1, 10},
    {"lookahead", Tuning::kNumber, 16, 1, kInt32Max},
    {"prefetch-batch-max-size", Tuning::kNumber, 16, 0, 128},
    {"maxmemory-eviction-tenacity", Tuning::kNumber, 10, 0, 100},
    {"rdbcompression", Tuning::kSwitch, 1},
    {"rdb-save-incremental-fsync", Tuning::kSwitch, 1},
    {"aof-rewrite-incremental-fsync", Tuning::kSwitch, 1},
    {"aof-use-rdb-preamble", Tuning::kSwitch, 1},
    {"auto-aof-rewrite-percentage", Tuning::kNumber, 100, 0, kInt32Max},
    {"auto-aof-rewrite-min-size", Tuning::kSize, 64 * kMiB},
    {"stop-writes-on-bgsave-error", Tuning::kSwitch, 1},
    {"no-appendfsync-on-rewrite", Tuning::kSwitch, 0},
    {"rdb-del-sync-files", Tuning::kSwitch, 0},
    {"aof-timestamp-enabled", Tuning::kSwitch, 0},
    {"repl-timeout", Tuning::kNumber, 60, 1, kInt32Max},
    {"repl-ping-replica-period", Tuning::kNumber, 10, 1, kInt32Max, "repl-ping-slave-period"},
    {"repl-disable-tcp-nodelay", Tuning::kSwitch, 0},
    {"repl-diskless-sync-max-replicas", Tuning::kNumber, 0, 0, kInt32Max},
    {"repl-backlog-size", Tuning::kSize, kMiB},
    {"repl-backlog-ttl", Tuning::kNumber, 3600},
    {"repl-diskless-sync", Tuning::kSwitch, 1},
    {"repl-diskless-sync-delay", Tuning::kNumber, 5, 0, kInt32Max},
    {"repl-rdb-channel", Tuning::kSwitch, 1},
    {"repl-mptcp", Tuning::kSwitch, 0},
    {"dual-channel-replication-enabled", Tuning::kSwitch, 0},
    {"replica-announced", Tuning::kSwitch, 1},
    {"replica-full-sync-buffer-limit", Tuning::kSize, 0},
    {"replica-ignore-disk-write-errors", Tuning::kSwitch, 0},
    {"replica-ignore-maxmemory", Tuning::kSwitch, 1, 0, 1, "slave-ignore-maxmemory"},
    {"replica-priority", Tuning::kNumber, 100, 0, kInt32Max, "slave-priority"},
    {"replica-read-only", Tuning::kSwitch, 1, 0, 1, "slave-read-only"},
    {"replica-serve-stale-data", Tuning::kSwitch, 1, 0, 1, "slave-serve-stale-data"},
    {"min-replicas-max-lag", Tuning::kNumber, 10, 0, kInt32Max, "min-slaves-max-lag"},
    {"import-mode", Tuning::kSwitch, 0},
    {"aof-disable-auto-gc", Tuning::kSwitch, 0},
    {"aof-load-corrupt-tail-max-size", Tuning::kNumber, 0},
    {"rdbchecksum", Tuning::kSwitch, 1},
    {"array-slice-size", Tuning::kNumber, 4096, 256, 65536},
    {"array-sparse-kmax", Tuning::kNumber, 10, 0, 256},
    {"array-sparse-kmin", Tuning::kNumber, 5, 0, 256},
    {"hll-sparse-max-bytes", Tuning::kSize, 3000},
    {"list-max-ziplist-entries", Tuning::kNumber, 512},
    {"list-max-ziplist-value", Tuning::kSize, 64},
    {"stream-idmp-duration", Tuning::kNumber, 100, 1, 86'400},
    {"stream-idmp-maxsize", Tuning::kNumber, 100, 1, 10'000},
    {"stream-node-max-bytes", Tuning::kSize, 4096},
    {"stream-node-max-entries", Tuning::kNumber, 100},
    {"vset-force-single-threaded-execution", Tuning::kSwitch, 0},
    {"busy-reply-threshold", Tuning::kNumber, 5000, 0, kIntMax, "lua-time-limit"},
    {"lua-enable-insecure-api", Tuning::kSwitch, 0, 0, 1, "lua-enable-deprecated-api"},
    {"lua-replicate-commands", Tuning::kSwitch, 1},
    {"cluster-allow-pubsubshard-when-down", Tuning::kSwitch, 1},
    {"cluster-allow-reads-when-down", Tuning::kSwitch, 0},
    {"cluster-allow-replica-migration", Tuning::kSwitch, 1},
    {"cluster-announce-bus-port", Tuning::kNumber, 0, 0, 65535},
    {"cluster-blacklist-ttl", Tuning::kNumber, 60},
    {"cluster-compatibility-sample-ratio", Tuning::kNumber, 0, 0, 100},
    {"cluster-databases", Tuning::kNumber, 1, 1, kInt32Max},
    {"cluster-link-sendbuf-limit", Tuning::kSize, 0},
    {"cluster-manual-failover-timeout", Tuning::kNumber, 5000, 1, kInt32Max},
    {"cluster-migration-barrier", Tuning::kNumber, 1, 0, kInt32Max},
    {"cluster-node-timeout", Tuning::kNumber, 15'000},
    {"cluster-port", Tuning::kNumber, 0, 0, 65535},
    {"cluster-replica-no-failover", Tuning::kSwitch, 0, 0, 1, "cluster-slave-no-failover"},
    {"cluster-replica-validity-factor", Tuning::kNumber, 10, 0, kInt32Max,
     "cluster-slave-validity-factor"},
    {"cluster-require-full-coverage", Tuning::kSwitch, 1},
    {"cluster-slot-migration-handoff-max-lag-bytes", Tuning::kSize, kMiB},
    {"cluster-slot-migration-log-max-len", Tuning::kNumber, 1000},
    {"cluster-slot-migration-write-pause-timeout", Tuning::kNumber, 10'000},
    {"slot-migration-max-failover-repl-bytes", Tuning::kSize, 0, -1, kIntMax},
    {"always-show-logo", Tuning::kSwitch, 0},
    {"crash-log-enabled", Tuning::kSwitch, 1},
    {"crash-memcheck-enabled", Tuning::kSwitch, 1},
    {"disable-thp", Tuning::kSwitch, 1},
    {"set-proc-title", Tuning::kSwitch, 1},
    {"shutdown-timeout", Tuning::kNumber, 10, 0, kInt32Max},
    {"watchdog-period", Tuning::kNumber, 0, 0, kInt32Max},
    {"extended-redis-compatibility", Tuning::kSwitch, 0},
    {"gopher-enabled", Tuning::kSwitch, 0},
    {"hide-user-data-from-log", Tuning::kSwitch, 0},
    {"key-memory-histograms", Tuning::kSwitch, 0},
    {"latency-tracking", Tuning::kSwitch, 1},
    {"slowlog-entry-max-argc", Tuning::kNumber, 32, 2, kInt32Max},
    {"slowlog-entry-max-string-len", Tuning::kSize, 128, 1, kIntMax},
    {"events-per-io-thread", Tuning::kNumber, 2, 0, kInt32Max},
    {"io-threads-do-reads", Tuning::kSwitch, 0},
    {"max-new-connections-per-cycle", Tuning::kNumber, 10, 1, 1000},
    {"max-new-tls-connections-per-cycle", Tuning::kNumber, 1, 1, 1000},
    {"mptcp", Tuning::kSwitch, 0},
    {"rdma-completion-vector", Tuning::kNumber, -1, -1, 1024},
    {"rdma-port", Tuning::kNumber, 0, 0, 65535},
    {"rdma-rx-size", Tuning::kSize, kMiB},
    {"tls-auto-reload-interval", Tuning::kNumber, 0, 0, kInt32Max},
    {"tls-prefer-server-ciphers", Tuning::kSwitch, 0},
    {"tls-session-cache-size", Tuning::kNumber, 20'480, 0, kInt32Max},
    {"tls-session-cache-timeout", Tuning::kNumber, 300, 0, kInt32Max},
    {"tls-session-caching", Tuning::kSwitch, 1},
};

struct TextTuning {
  const char* name = nullptr;
  const char* initial = "";
  const char* choices = nullptr;  // null: any text
  const char* old_name = nullptr;
};

constexpr TextTuning kTextTunings[] = {
    {"aof-rewrite-cpulist", "", nullptr, "aof_rewrite_cpulist"},
    {"bgsave-cpulist", "", nullptr, "bgsave_cpulist"},
    {"bio-cpulist", "", nullptr, "bio_cpulist"},
    {"server-cpulist", "", nullptr, "server_cpulist"},
    {"bind-source-addr"},
    {"cluster-announce-human-nodename"},
    {"cluster-config-file", "nodes.conf"},
    {"cluster-config-save-behavior", "sync", "sync, best-effort"},
    {"enable-module-command", "no", "no, yes, local"},
    {"enable-protected-configs", "no", "no, yes, local"},
    {"hash-seed"},
    {"ignore-warnings"},
    {"locale-collate"},
    {"log-timestamp-format", "legacy", "legacy, iso8601, milliseconds"},
    {"oom-score-adj", "no", "no, yes, relative, absolute"},
    {"primaryuser", "", nullptr, "masteruser"},
    {"proc-title-template", "{title} {listen-addr} {server-mode}"},
    {"propagation-error-behavior", "ignore", "ignore, panic, panic-on-replicas"},
    {"rdb-version-check", "strict", "strict, relaxed"},
    {"rdma-bind"},
    {"repl-diskless-load", "disabled", "disabled, on-empty-db, swapdb, flushdb, flush-before-load"},
    {"sanitize-dump-payload", "no", "no, yes, clients"},
    {"tls-client-cert-file"},
    {"tls-client-key-file"},
    {"tls-dh-params-file"},
};

// Redis does not let CONFIG SET change these either.
constexpr std::string_view kTunedAtStart =
    "always-show-logo aof-rewrite-cpulist bgsave-cpulist bio-cpulist server-cpulist "
    "cluster-config-file cluster-databases cluster-port disable-thp enable-module-command "
    "enable-protected-configs hash-seed io-threads-do-reads lua-enable-insecure-api mptcp "
    "rdbchecksum rdma-bind rdma-completion-vector rdma-rx-size repl-mptcp set-proc-title";

Value tuning_value(const Tuning& tuning) {
  const auto get = [tuning](const Config& config) {
    const auto found = config.tuning.find(tuning.name);
    return found == config.tuning.end() ? tuning.initial : found->second;
  };
  const auto set = [tuning](Config& config, int64_t value) { config.tuning[tuning.name] = value; };
  if (tuning.kind == Tuning::kNumber) return detail::make_number(get, set, tuning.low, tuning.high);
  if (tuning.kind == Tuning::kSwitch) return strict_yes_no(get, set);
  Value value = detail::make_bytes(get, set, std::max<int64_t>(tuning.low, 0), tuning.high);
  if (tuning.low >= 0) return value;
  value.parse = [set, inner = value.parse](Config& config, std::string_view text) -> MaybeError {
    if (text != "-1") return inner(config, text);
    set(config, -1);
    return std::nullopt;
  };
  return value;
}

ValueError none_of(const std::string& choices) {
  return {"one of " + choices, "argument(s) must be one of the following: " + choices};
}

Value remembered_flags(const std::string& name, const char* initial, const std::string& choices) {
  return remembered_text(name, initial, [choices](std::string_view text) -> MaybeError {
    const std::vector<std::string> given = split_words(lower_case(text));
    const auto is_known = [known = split_words(choices)](const std::string& word) {
      return std::ranges::count(known, word) > 0;
    };
    if (!given.empty() && std::ranges::all_of(given, is_known)) return std::nullopt;
    return none_of(choices);
  });
}

Value remembered_secret(const std::string& name) {
  Value value = remembered_text(name, "", [](std::string_view text) {
    Config unused;
    return secret(FIELD(server.requirepass)).parse(unused, text);
  });
  value.is_secret = true;
  value.config_text = [text = value.config_text](const Config& config) {
    return text(config).empty() ? "" : "***";
  };
  return value;
}

MaybeError check_percentiles(std::string_view text) {
  for (const std::string& word : split_words(text)) {
    double percent = -1;
    const char* end = word.data() + word.size();
    if (std::from_chars(word.data(), end, percent).ptr == end && percent >= 0 && percent <= 100)
      continue;
    return ValueError{"numbers from 0 to 100",
                      "Invalid latency-tracking-info-percentiles parameters"};
  }
  return std::nullopt;
}

MaybeError check_oom_scores(std::string_view text) {
  const std::vector<std::string> words = split_words(text);
  const auto is_score = [](const std::string& word) {
    return parse_integer(word) >= -2000 && parse_integer(word) <= 2000;
  };
  if (words.size() == 3 && std::ranges::all_of(words, is_score)) return std::nullopt;
  return ValueError{"three numbers from -2000 to 2000",
                    words.size() != 3
                        ? "wrong number of arguments"
                        : "Invalid oom-score-adj-values, elements must be between -2000 and 2000."};
}

void add_ignored(Rows& rows, const char* name, const char* old_name, const Value& value) {
  const bool at_start = std::ranges::count(split_words(kTunedAtStart), name) > 0;
  for (const char* each : {name, old_name}) {
    if (each == nullptr) continue;
    add_setting(rows, each, at_start ? kAtStart : kAtRunTime, value).has_effect = false;
  }
}

}  // namespace

Value remembered_text(const std::string& name, const std::string& initial, const TextCheck& check) {
  const auto get = [name, initial](const Config& config) {
    const auto found = config.tuning_texts.find(name);
    return found == config.tuning_texts.end() ? initial : found->second;
  };
  const auto parse = [name, check](Config& config, std::string_view text) {
    MaybeError error = check ? check(text) : std::nullopt;
    if (!error) config.tuning_texts[name] = text;
    return error;
  };
  return {
      .type = "TEXT", .parse = parse, .config_text = get, .file_text = [get](const Config& config) {
        return quote(get(config));
      }};
}

Value remembered_choice(const std::string& name, const std::string& initial,
                        const std::string& choices) {
  Value value = remembered_text(name, initial);
  value.parse = [choices, keep = value.parse](Config& config, std::string_view text) -> MaybeError {
    if (std::ranges::count(split_words(choices), lower_case(text)) == 0) return none_of(choices);
    return keep(config, lower_case(text));
  };
  return value;
}

void add_tuning(Rows& rows) {
  for (const Tuning& each : kTunings)
    add_ignored(rows, each.name, each.old_name, tuning_value(each));
  for (const TextTuning& each : kTextTunings) {
    add_ignored(rows, each.name, each.old_name,
                each.choices != nullptr ? remembered_choice(each.name, each.initial, each.choices)
                                        : remembered_text(each.name, each.initial));
  }
  const auto add_words = [&rows](const char* name, auto make, const char* initial, auto allowed) {
    add_ignored(rows, name, nullptr, make(name, initial, allowed));
    rows.back().has_words = true;
  };
  for (const char* name : {"shutdown-on-sigint", "shutdown-on-sigterm"}) {
    add_words(name, remembered_flags, "default",
              "default, save, nosave, now, force, safe, failover");
    rows.back().has_effect = true;  // see saves_at_signal()
  }
  add_words("cluster-slot-stats-enabled", remembered_flags, "no", "no, yes, cpu, net, mem");
  add_words("latency-tracking-info-percentiles", remembered_text, "50 99 99.9", check_percentiles);
  add_words("oom-score-adj-values", remembered_text, "0 200 800", check_oom_scores);
  add_ignored(rows, "primaryauth", "masterauth", remembered_secret("primaryauth"));
  add_ignored(rows, "tls-client-key-file-pass", nullptr,
              remembered_secret("tls-client-key-file-pass"));
  add_ignored(rows, "tls-replication", nullptr, strict_yes_no(FIELD(redis.tls_replication)));
}

}  // namespace kvorum::config

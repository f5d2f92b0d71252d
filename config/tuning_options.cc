// Options that tune parts of Redis and Valkey which kvorum does not have. Programs set them
// routinely, so CONFIG checks and remembers their values. Nothing else reads them.

#include "config/option_rows.h"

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
    {"maxmemory-samples", Tuning::kNumber, 5, 1, 64},
    {"maxmemory-eviction-tenacity", Tuning::kNumber, 10, 0, 100},
    {"lfu-log-factor", Tuning::kNumber, 10, 0, kInt32Max},
    {"lfu-decay-time", Tuning::kNumber, 1, 0, kInt32Max},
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
};

Value tuning_value(const Tuning& tuning) {
  const auto get = [tuning](const Config& config) {
    const auto found = config.tuning.find(tuning.name);
    return found == config.tuning.end() ? tuning.initial : found->second;
  };
  const auto set = [tuning](Config& config, int64_t value) { config.tuning[tuning.name] = value; };
  if (tuning.kind == Tuning::kNumber) return detail::make_number(get, set, tuning.low, tuning.high);
  if (tuning.kind == Tuning::kSize) return detail::make_bytes(get, set, tuning.low, tuning.high);
  Value value = detail::make_choice(get, set, {{"yes", 1}, {"no", 0}});
  value.parse = [choose = value.parse](Config& config, std::string_view word) {
    MaybeError error = choose(config, word);
    if (error) error->redis = "argument must be 'yes' or 'no'";
    return error;
  };
  return value;
}

}  // namespace

void add_tuning(Rows& rows) {
  for (const Tuning& tuning : kTunings) {
    for (const char* name : {tuning.name, tuning.old_name}) {
      if (name == nullptr) continue;
      rows.push_back({"", name, "", kAtRunTime, tuning_value(tuning), "", /*has_effect=*/false});
    }
  }
}

}  // namespace kvorum::config

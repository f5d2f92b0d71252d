#include "config/write_limits.h"

#include <algorithm>

#include "base/feature_level.h"
#include "base/machine_memory.h"

namespace kvorum {

namespace {

// Of the versions that end below kAnySize.
constexpr WriteLimits kEarlierDefaults{64 << 20, 8 << 20, 24'000, 20'000'000, 64 << 20};
constexpr WriteLimits kEarlierMaxima{239 << 20, 512 << 20, 1 << 18, 1'000'000'000, 256 << 20};

constexpr WriteLimits limits_in(const Config::Server& server, const Config::Storage& storage,
                                const Config::Scripts& scripts) {
  return {server.max_command_bytes, storage.max_value_bytes, storage.max_bulk_rows,
          scripts.max_steps, scripts.max_memory_bytes};
}

// A script may use its limit twice at a time: for its values, and for a reply. Each member runs it
// with the limit of the node that received it, so small machines all have that of the smallest.
uint64_t default_script_bytes(const Config& config) {
  constexpr uint64_t kSmallMachineBytes = 512 << 20;
  constexpr uint64_t kOfSmallMachines = 32 << 20;
  static const bool is_small = machine_memory_bytes() < kSmallMachineBytes;
  if (is_small) return kOfSmallMachines;
  return std::max(cache_bytes_of(config) / 4, kEarlierDefaults.script_bytes);
}

}  // namespace

WriteLimits write_limits_of(const Config& config, FeatureLevel feature_level) {
  WriteLimits limits = limits_in(config.server, config.storage, config.scripts);
  static const WriteLimits defaults = limits_in({}, {}, {});
  if (feature_level.has_any_size()) {
    // Otherwise a runaway script would end a node in a small container, and again at each replay.
    if (!config.given.max_memory_bytes && limits.script_bytes == defaults.script_bytes) {
      limits.script_bytes = std::min(default_script_bytes(config), limits.script_bytes);
    }
    return limits;
  }
  const auto lower = [&limits](uint64_t WriteLimits::*limit, bool given) {
    const bool is_set = given || limits.*limit != defaults.*limit;
    limits.*limit =
        is_set ? std::min(limits.*limit, kEarlierMaxima.*limit) : kEarlierDefaults.*limit;
  };
  lower(&WriteLimits::command_bytes, config.given.max_command_bytes);
  lower(&WriteLimits::value_bytes, config.given.max_value_bytes);
  lower(&WriteLimits::bulk_rows, false);  // older versions would take 0 literally
  lower(&WriteLimits::script_steps, config.given.max_steps);
  lower(&WriteLimits::script_bytes, config.given.max_memory_bytes);
  return limits;
}

}  // namespace kvorum

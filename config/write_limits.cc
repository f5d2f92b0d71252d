#include "config/write_limits.h"

#include <algorithm>

#include "base/machine_memory.h"

namespace kvorum {

// Otherwise a runaway script would end a node in a small container, and again at each replay.
// A script may use its limit twice at a time: for its values, and for a reply. Each member runs it
// with the limit of the node that received it, so small machines all have that of the smallest.
uint64_t script_bytes_max_of(const Config& config) {
  constexpr uint64_t kSmallMachineBytes = 512 << 20;
  constexpr uint64_t kOfSmallMachines = 32 << 20;
  constexpr uint64_t kOfOtherMachinesMin = 64 << 20;
  const uint64_t option = config.scripts.max_memory_bytes;
  if (config.given.max_memory_bytes || option != Config::Scripts().max_memory_bytes) return option;
  static const bool is_small = machine_memory_bytes() < kSmallMachineBytes;
  if (is_small) return kOfSmallMachines;
  return std::clamp(cache_bytes_of(config) / 4, kOfOtherMachinesMin, option);
}

}  // namespace kvorum

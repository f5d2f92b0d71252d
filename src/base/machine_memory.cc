#include "base/machine_memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <string_view>

#include "base/control_groups.h"
#include "base/parse_number.h"

namespace kvorum {
namespace {

constexpr uint64_t kNoLimit = std::numeric_limits<uint64_t>::max();

std::string first_line_of(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  std::getline(file, line);
  return line;
}

// "max" stands for no limit in version 2, and a number near 2^63 in version 1.
uint64_t limit_in(const std::string& path) {
  return parse_number<uint64_t>(first_line_of(path)).value_or(kNoLimit);
}

}  // namespace

uint64_t control_group_limit(const std::string& membership, const std::string& root) {
  uint64_t lowest = kNoLimit;
  for (const std::string& folder : control_group_folders(membership, root, "memory")) {
    // Above memory.high, the kernel throttles the group until it nearly stands still.
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      lowest = std::min(lowest, limit_in(folder + file));
    }
  }
  return lowest;
}

uint64_t mapped_bytes_limit() {
  uint64_t lowest = kNoLimit;
  for (const auto resource : {RLIMIT_DATA, RLIMIT_AS}) {
    rlimit limit{};
    if (getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) continue;
    lowest = std::min<uint64_t>(lowest, limit.rlim_cur);
  }
  return lowest;
}

uint64_t commit_limit(const std::string& proc) {
  if (first_line_of(proc + "/sys/vm/overcommit_memory") != "2") return kNoLimit;
  std::ifstream file(proc + "/meminfo");
  uint64_t kibibytes = 0;
  for (std::string word; file >> word;) {
    if (word == "CommitLimit:" && file >> kibibytes) return kibibytes * 1024;
  }
  return kNoLimit;
}

uint64_t machine_memory_bytes() {
  const uint64_t physical =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return std::min({physical, control_group_limit(own_control_groups(), kControlGroupRoot),
                   mapped_bytes_limit(), commit_limit("/proc")});
}

}  // namespace kvorum

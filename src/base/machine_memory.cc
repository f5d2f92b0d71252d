#include "base/machine_memory.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <limits>
#include <sstream>
#include <string_view>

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

// The limits of a group's ancestors apply too. Inside a container, the process's own group may be
// mounted as the root. Then the path that the kernel reports does not exist, and the root's limit
// applies.
uint64_t lowest_limit(const std::string& mount, std::string group, std::string_view file) {
  uint64_t lowest = kNoLimit;
  for (;;) {
    lowest = std::min(lowest, limit_in(mount + group + "/" + std::string(file)));
    if (group.empty()) return lowest;
    group.resize(group.rfind('/') == std::string::npos ? 0 : group.rfind('/'));
  }
}

}  // namespace

uint64_t control_group_limit(const std::string& membership, const std::string& root) {
  uint64_t lowest = kNoLimit;
  std::istringstream lines(membership);
  // The format is hierarchy:controllers:/path. Version 2 has hierarchy 0 and no controllers.
  for (std::string line; std::getline(lines, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    std::string group = line.substr(second + 1);
    if (group == "/") group.clear();
    if (controllers == ",,") {
      // Above memory.high, the kernel throttles the group until it nearly stands still.
      lowest = std::min({lowest, lowest_limit(root, group, "memory.max"),
                         lowest_limit(root, group, "memory.high")});
    } else if (controllers.find(",memory,") != std::string::npos) {
      lowest = std::min(lowest, lowest_limit(root + "/memory", group, "memory.limit_in_bytes"));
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
  std::ifstream file("/proc/self/cgroup");
  std::ostringstream membership;
  membership << file.rdbuf();
  return std::min({physical, control_group_limit(membership.str(), "/sys/fs/cgroup"),
                   mapped_bytes_limit(), commit_limit("/proc")});
}

}  // namespace kvorum

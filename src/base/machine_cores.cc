#include "base/machine_cores.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <limits>

#include "base/control_groups.h"

namespace kvorum {

uint32_t control_group_cores(const std::string& membership, const std::string& root) {
  int64_t lowest = std::numeric_limits<uint32_t>::max();
  for (const std::string& folder : control_group_folders(membership, root, "cpu")) {
    // Without a limit, the quota is "max" in version 2, and -1 in version 1.
    int64_t quota = 0;
    int64_t period = 0;
    std::ifstream(folder + "/cpu.max") >> quota >> period;
    std::ifstream(folder + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(folder + "/cpu.cfs_period_us") >> period;
    if (quota > 0 && period > 0) lowest = std::min(lowest, (quota - 1) / period + 1);
  }
  return static_cast<uint32_t>(lowest);
}

uint32_t machine_cores() {
  cpu_set_t allowed;
  const int count = sched_getaffinity(0, sizeof(allowed), &allowed) == 0 ? CPU_COUNT(&allowed) : 1;
  return std::min(static_cast<uint32_t>(count),
                  control_group_cores(own_control_groups(), kControlGroupRoot));
}

}  // namespace kvorum

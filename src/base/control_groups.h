// The control groups of Linux, which limit the memory and the processors of a container.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

inline constexpr const char* kControlGroupRoot = "/sys/fs/cgroup";

// The contents of /proc/self/cgroup.
std::string own_control_groups();

// The folders of the groups that `membership` names for a controller, and of their ancestors, whose
// limits apply too. `root` is where control groups are mounted. Understands versions 1 and 2.
// Inside a container, the process's own group may be mounted as the root. Then only that exists.
std::vector<std::string> control_group_folders(const std::string& membership,
                                               const std::string& root,
                                               std::string_view controller);

}  // namespace kvorum

#include "base/control_groups.h"

#include <fstream>
#include <sstream>

namespace kvorum {

std::string own_control_groups() {
  std::ifstream file("/proc/self/cgroup");
  std::ostringstream membership;
  membership << file.rdbuf();
  return membership.str();
}

std::vector<std::string> control_group_folders(const std::string& membership,
                                               const std::string& root,
                                               std::string_view controller) {
  const std::string listed = "," + std::string(controller) + ",";
  const std::string own_mount = root + "/" + std::string(controller);
  std::vector<std::string> folders;
  std::istringstream lines(membership);
  // The format is hierarchy:controllers:/path. Version 2 has hierarchy 0 and no controllers.
  for (std::string line; std::getline(lines, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const bool unified = controllers == ",,";
    if (!unified && controllers.find(listed) == std::string::npos) continue;
    for (std::string group = line.substr(second + 1);;) {
      folders.push_back((unified ? root : own_mount) + group);
      if (group.size() <= 1) break;
      group.resize(group.rfind('/') == std::string::npos ? 0 : group.rfind('/'));
    }
  }
  return folders;
}

}  // namespace kvorum

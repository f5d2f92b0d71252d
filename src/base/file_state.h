// Tells whether files have changed, without reading them.
#pragma once

#include <fmt/format.h>
#include <sys/stat.h>

#include <string>
#include <vector>

namespace kvorum {

// Changes if a file is written, replaced or made readable, or if a link to it is redirected.
// A folder changes with the names in it. Pipes do not count, because they can be read only once.
inline std::string file_state(const std::vector<std::string>& paths) {
  std::string state;
  for (const std::string& path : paths) {
    struct stat file {};
    if (::stat(path.c_str(), &file) != 0) continue;
    if (!S_ISREG(file.st_mode) && !S_ISDIR(file.st_mode)) continue;
    state += fmt::format("{} {} {}.{};", file.st_ino, file.st_size, file.st_ctim.tv_sec,
                         file.st_ctim.tv_nsec);
  }
  return state;
}

}  // namespace kvorum

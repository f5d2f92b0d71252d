// Gives a new file the permissions of the file that it will replace.
#pragma once

#include <sys/stat.h>

#include <string>

namespace kvorum {

struct CopiedAccess {
  bool owner = false;
  bool group = false;
  bool acl = false;
  bool mode = false;
};

// Copies what this process may, and also the SELinux label. `info` describes `path`.
CopiedAccess copy_access(const std::string& path, const struct stat& info, int to_fd);

}  // namespace kvorum

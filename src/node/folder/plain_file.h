// Opens files whose names are known to others, who may have replaced them. Symbolic links are not
// followed, and opening a pipe does not block.
#pragma once

#include <sys/types.h>

#include <string>

#include "base/result.h"
#include "net/fd.h"

namespace kvorum::server {

// `flags` and `mode` are those of open(2). The descriptor is invalid if there is no such file.
Result<net::Fd> open_plain_file(const std::string& path, int flags, mode_t mode = 0600);

// False also if the path cannot be examined.
bool path_exists(const std::string& path);
Status remove_if_there(const std::string& path);

}  // namespace kvorum::server

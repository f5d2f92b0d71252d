// Writes the files of `kvorum watch`, also those that are mounted into a container on their own.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::cli {

// Whether another file can take this name.
bool is_replaceable(const std::string& path);

// Follows symbolic links, also to a file that does not exist yet.
std::string real_output_path(const std::string& path);

// Durably, and whoever could read the file still can. Atomically if a new file can take its name
// and its readers; otherwise it is overwritten in place.
Status write_output_file(const std::string& path, std::string_view text);

}  // namespace kvorum::cli

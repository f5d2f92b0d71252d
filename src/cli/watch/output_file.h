// Writes the files of `kvorum watch`, also those that are mounted into a container on their own.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::cli {

// Whether another file can take this name.
bool is_replaceable(const std::string& path);

// Durably. Atomically if the file is replaceable; otherwise it is overwritten in place.
Status write_output_file(const std::string& path, std::string_view text);

}  // namespace kvorum::cli

// Reads a small file. It may be a pipe, whose writer is given limited time.
#pragma once

#include <cstddef>
#include <string>

#include "base/result.h"

namespace kvorum::config {

// Far more than a configuration file needs. Limits how much is read into memory.
inline constexpr size_t kFileBytesMax = 1 << 20;

// The content of `path`. Of a larger file, kFileBytesMax + 1 bytes.
Result<std::string> read_file(const std::string& path);

// The text of a file that a person has saved, without its byte order mark. Fails for UTF-16, and
// for more than kFileBytesMax.
Result<std::string> read_text_file(const std::string& path);

}  // namespace kvorum::config

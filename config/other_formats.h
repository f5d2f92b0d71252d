// Recognises a configuration file that has another format than the one it was given as.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::config {

enum class FileFormat : uint8_t { kYaml, kRedisConf };

// An error that says what the file is, and what to do. Nothing if it seems to be in the `expected`
// format, or in no known one.
std::optional<std::string> advice_for_other_format(std::string_view text,
                                                   std::string_view file_name, FileFormat expected);

}  // namespace kvorum::config

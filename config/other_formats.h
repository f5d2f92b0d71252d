// Recognises a configuration file that has another format than the one it was given as.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::config {

enum class FileFormat : uint8_t { kYaml, kRedisConf };

// An error that says what the file is, and what to do. Nothing if it seems to be in the `expected`
// format, or in no known one.
std::optional<std::string> advice_for_other_format(std::string_view text,
                                                   std::string_view file_name, FileFormat expected);

// Errors for the lines with what a copy from a web page leaves: a Markdown fence, or a no-break
// space before any quote or comment. A value may contain one, so use it only for a refused file.
std::vector<std::string> traces_of_pasting(std::string_view text, std::string_view file_name);

}  // namespace kvorum::config

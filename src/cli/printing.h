// Output of keys and values, which may contain any bytes. Main thread only.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::cli {

// Printable ASCII: a backslash becomes \\, a line feed \n, and any other unprintable byte \xHH.
std::string printable(std::string_view bytes);
// The same text as a JSON string.
std::string printable_json(std::string_view bytes);

// Writes a line to standard output and flushes it.
Status print_line(const std::string& line);

}  // namespace kvorum::cli

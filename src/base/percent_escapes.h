// Bytes written as %XX, as in URLs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"

namespace kvorum {

enum class HexDigits : uint8_t { kUpper, kLower };

// Asks `is_plain` once for each byte, in order, and escapes the others.
std::string percent_escaped(std::string_view bytes, FunctionRef<bool(char)> is_plain,
                            HexDigits digits = HexDigits::kUpper);

// A % without two hexadecimal digits stands for itself.
std::string percent_decoded(std::string_view text);
// Fails for such a % instead.
std::optional<std::string> strictly_percent_decoded(std::string_view text);

}  // namespace kvorum

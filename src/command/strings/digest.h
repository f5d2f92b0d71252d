// The digest of a string, as DIGEST returns it: XXH3 with 64 bits, in lower-case hexadecimal.
#pragma once

#include <cstddef>
#include <string>

namespace kvorum::command {

class StringValue;

inline constexpr size_t kDigestDigits = 16;

std::string string_digest(const StringValue& value);

}  // namespace kvorum::command

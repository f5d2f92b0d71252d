// Recognizes UUIDs, which Consul uses as the ids of nodes and sessions.
#pragma once

#include <algorithm>
#include <cctype>
#include <string_view>

namespace kvorum {

inline constexpr std::string_view kUuidForm = "00000000-0000-0000-0000-000000000000";

inline bool is_uuid(std::string_view text) {
  return std::ranges::equal(text, kUuidForm, [](unsigned char given, char form) {
    return form == '-' ? given == '-' : std::isxdigit(given) != 0;
  });
}

}  // namespace kvorum

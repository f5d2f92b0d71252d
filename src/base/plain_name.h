// Names that an operator chooses, and that need no quoting in messages, labels or lists.
#pragma once

#include <algorithm>
#include <string_view>

namespace kvorum {

inline constexpr std::string_view kPlainNameIs = "up to 63 letters, digits, '.', '_' and '-'";

inline bool is_plain_name(std::string_view text) {
  return text.size() <= 63 && std::ranges::all_of(text, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '.' || c == '_' || c == '-';
         });
}

}  // namespace kvorum

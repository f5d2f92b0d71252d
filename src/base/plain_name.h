// Names that an operator chooses, and that need no quoting in messages, labels or lists.
#pragma once

#include <algorithm>
#include <string_view>

namespace kvorum {

inline bool is_word_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
         c == '-';
}

inline constexpr std::string_view kSiteNameIs = "up to 63 letters, digits, '.', '_' and '-'";

inline bool is_site_name(std::string_view text) {
  return text.size() <= 63 &&
         std::ranges::all_of(text, [](char c) { return c == '.' || is_word_character(c); });
}

inline constexpr std::string_view kBackupNameIs = "letters, digits, - and _, at most 200";

// The name of a series of backups, or of an archive.
inline bool is_backup_name(std::string_view text) {
  return !text.empty() && text.size() <= 200 && std::ranges::all_of(text, is_word_character);
}

}  // namespace kvorum

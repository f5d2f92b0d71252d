// Text as editors save it: UTF-8, perhaps with a byte order mark, CRLF, blank lines and trailing
// spaces.
#pragma once

#include <algorithm>
#include <string_view>

namespace kvorum {

inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
inline constexpr std::string_view kBlanks = " \t\r\n";

inline std::string_view without_byte_order_mark(std::string_view text) {
  return text.substr(text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0);
}

// What Windows calls Unicode, and what PowerShell 5 writes with `>`.
inline bool is_utf16(std::string_view text) {
  return text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
}

inline std::string_view without_trailing_blanks(std::string_view text) {
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

inline std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return without_trailing_blanks(text);
}

// As the classic Mac OS did.
inline bool ends_lines_with_cr(std::string_view text) {
  text = without_blanks(text);
  return text.find('\r') != std::string_view::npos && text.find('\n') == std::string_view::npos;
}

// Removes the first line from `text`, and returns it without its line feed.
inline std::string_view take_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

// A secret without a byte order mark and the blanks that end its line. A secret that consists only
// of those stays as it is.
inline std::string_view meant_secret(std::string_view verbatim) {
  const std::string_view meant = without_trailing_blanks(without_byte_order_mark(verbatim));
  return meant.empty() ? verbatim : meant;
}

// The first line that is not blank, verbatim. If all are, the first.
inline std::string_view line_with_secret(std::string_view file) {
  for (std::string_view rest = file; !rest.empty();) {
    const std::string_view line = take_line(rest);
    if (!without_blanks(line).empty()) return line;
  }
  return take_line(file);
}

}  // namespace kvorum

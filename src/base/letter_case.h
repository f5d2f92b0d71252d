// The case of ASCII letters. Unlike <cctype>, these ignore the locale, which the host program of an
// embedded node may set.
#pragma once

#include <string>
#include <string_view>

namespace kvorum {

constexpr char lower_letter(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

inline std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) c = lower_letter(c);
  return lower;
}

}  // namespace kvorum

// Cuts text at separators, and knows no quotes or escapes. `separators` is one byte, or a string of
// which each byte separates. without_blanks() in file_text.h trims.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

namespace kvorum {

// Removes and returns the text before the first separator, or all of it. Drops that separator.
template <class Separators>
std::string_view take_until(std::string_view& text, Separators separators) {
  const std::string_view part = text.substr(0, text.find_first_of(separators));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

// With kKeep, there is always one more part than there are separators.
enum class EmptyParts : uint8_t { kDrop, kKeep };

// The parts point into `text`, unless `Part` is std::string.
template <class Part = std::string_view, class Separators>
std::vector<Part> split(std::string_view text, Separators separators,
                        EmptyParts empty = EmptyParts::kDrop) {
  std::vector<Part> parts;
  for (bool is_last = false; !is_last;) {
    const size_t size = text.size();
    const std::string_view part = take_until(text, separators);
    is_last = part.size() == size;
    if (!part.empty() || empty == EmptyParts::kKeep) parts.emplace_back(part);
  }
  return parts;
}

}  // namespace kvorum

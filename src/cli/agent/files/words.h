// Comparing the words in an agent's files. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/letter_case.h"

namespace kvorum::cli::agent {

// `list` is separated by spaces.
inline bool is_among(std::string_view word, std::string_view list) {
  if (word.empty() || word.find(' ') != word.npos) return false;
  for (size_t at = list.find(word); at != list.npos; at = list.find(word, at + 1)) {
    const size_t end = at + word.size();
    if ((at == 0 || list[at - 1] == ' ') && (end == list.size() || list[end] == ' ')) return true;
  }
  return false;
}

// In lower case, and without underscores.
inline std::string bare_name(std::string_view name) {
  std::string bare = lower_case(name);
  std::erase(bare, '_');
  return bare;
}

}  // namespace kvorum::cli::agent

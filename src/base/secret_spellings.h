// The texts that a secret can stand for. Editors, `echo` and shells add or remove bytes at its
// ends, and the other side may have taken these bytes as a part of the secret.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/file_text.h"

namespace kvorum {

// Like meant_secret(line_with_secret(given)), but with the lines that follow.
inline std::string_view whole_secret(std::string_view given) {
  return meant_secret(given.substr(given.find(line_with_secret(given))));
}

// `given` is all of a file, variable or flag. The likeliest spelling is first, and none is empty.
inline std::vector<std::string> secret_spellings(std::string_view given) {
  const std::string_view line = line_with_secret(given);
  std::vector<std::string> spellings;
  for (const std::string_view each :
       {meant_secret(line), line, whole_secret(given), meant_secret(given), given}) {
    if (!each.empty() && std::ranges::count(spellings, each) == 0) spellings.emplace_back(each);
  }
  return spellings;
}

}  // namespace kvorum

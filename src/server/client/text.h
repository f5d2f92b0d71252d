// Helpers for the arguments of local commands.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/letter_case.h"

namespace kvorum::server {

// Ignores the case of ASCII letters.
inline bool same_word(std::string_view a, std::string_view b) {
  return a.size() == b.size() && lower_case(a) == lower_case(b);
}

}  // namespace kvorum::server

// Sort keys: the elements of a sorted set are in the byte order of their sort keys, that is by
// score and then by member.
//
//   sort-key = score:8 bytes member       the score as bytes that sort like the number
//
// A score of -0 becomes 0. Redis does the same, but only in small sorted sets.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/joined.h"

namespace kvorum::command {

inline constexpr size_t kScoreBytes = 8;

std::string sort_key(double score, std::string_view member = {});
// The same for no member.
NumberBytes score_bytes(double score);
// The score at the beginning of a sort key.
double score_of(std::string_view sort_key);

// Where the elements with higher scores begin.
std::string sort_key_after(double score);

}  // namespace kvorum::command

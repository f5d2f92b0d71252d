// Operations on numbers whose results differ between processors. These have those of x86-64.
#pragma once

#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>

namespace kvorum::script {

// Rounds towards zero. The smallest integer stands for everything that is out of range.
inline int64_t to_integer(double number) {
  const bool fits = number >= -0x1p63 && number < 0x1p63;
  return fits ? static_cast<int64_t>(number) : std::numeric_limits<int64_t>::min();
}

// Call this wherever the bits or the sign of a NaN could show.
inline double canonical(double number) {
  return std::isnan(number) ? std::bit_cast<double>(uint64_t{0xfff8} << 48) : number;
}

}  // namespace kvorum::script

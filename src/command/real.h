// Real: a floating-point number like an x86 processor's `long double`, with 64 bits of mantissa and
// 15 of exponent. It is computed with MPFR, so that INCRBYFLOAT has the same result on every
// processor: that of redis-server on x86-64.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::command {

// mantissa * 2^exponent. The mantissa's highest bit is set unless the exponent is the smallest
// possible one.
struct Real {
  bool negative = false;
  bool infinite = false;
  uint64_t mantissa = 0;
  int exponent = 0;
};

inline constexpr Real kRealMax{.mantissa = ~uint64_t{0}, .exponent = 16320};

constexpr Real operator-(Real value) {
  value.negative = !value.negative;
  return value;
}
bool operator<(const Real& a, const Real& b);

// Accepts what strtold accepts, but no text before or after it. nullopt if `text` is not a number,
// or if the number is too large or too small to be represented.
std::optional<Real> parse_real(std::string_view text);
// Rounded to the nearest number, ties to even. nullopt if the sum is infinite or not a number.
std::optional<Real> add(const Real& a, const Real& b);
// With up to 17 decimal places, without trailing zeros.
std::string format_real(const Real& value);

}  // namespace kvorum::command

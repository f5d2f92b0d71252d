#include "command/geo/trigonometry.h"

#include <array>
#include <cmath>
#include <cstddef>

namespace kvorum::command {
namespace {

// The sum of two doubles, of which `low` is less than the precision of `high`: a number of twice
// the precision. See "Library for Double-Double and Quad-Double Arithmetic" (Hida, Li, Bailey).
// It needs the exact operations of IEEE 754, so the compiler must not fuse them.
template <class Number>
struct TwofoldOf {
  Number high{};
  Number low{};
};
using Twofold = TwofoldOf<double>;
// Each lane gets the result that a double would. Since each step waits for the last one, both
// together take no longer than one.
using TwoLanes = double __attribute__((vector_size(2 * sizeof(double))));

template <class Number>
constexpr TwofoldOf<Number> exact_sum(Number a, Number b) {
  const Number sum = a + b;
  const Number b_part = sum - a;
  return {sum, (a - (sum - b_part)) + (b - b_part)};
}

template <class Number>
constexpr TwofoldOf<Number> exact_product(Number a, Number b) {
  constexpr double kSplitter = (1 << 27) + 1;  // cuts the 53 bits of a double in half
  const Number a_high = kSplitter * a - (kSplitter * a - a);
  const Number b_high = kSplitter * b - (kSplitter * b - b);
  const Number a_low = a - a_high;
  const Number b_low = b - b_high;
  const Number product = a * b;
  return {product, ((a_high * b_high - product) + a_high * b_low + a_low * b_high) + a_low * b_low};
}

template <class Number>
constexpr TwofoldOf<Number> operator+(TwofoldOf<Number> a, TwofoldOf<Number> b) {
  const TwofoldOf<Number> sum = exact_sum(a.high, b.high);
  return exact_sum(sum.high, sum.low + (a.low + b.low));
}

template <class Number>
constexpr TwofoldOf<Number> operator*(TwofoldOf<Number> a, TwofoldOf<Number> b) {
  const TwofoldOf<Number> product = exact_product(a.high, b.high);
  return exact_sum(product.high, product.low + (a.high * b.low + a.low * b.high));
}

template <class Number>
constexpr TwofoldOf<Number> operator-(TwofoldOf<Number> a) {
  return {-a.high, -a.low};
}

constexpr Twofold operator/(Twofold a, double b) {
  const double quotient = a.high / b;
  const Twofold product = exact_product(quotient, b);
  return exact_sum(quotient, ((a.high - product.high) - product.low + a.low) / b);
}

constexpr Twofold kHalfPi{0x1.921fb54442d18p+0, 0x1.1a62633145c07p-54};

// 1 / n! for the terms of the Taylor series of angles up to pi / 4.
constexpr size_t kTerms = 12;
constexpr auto kInverseFactorials = [] {
  std::array<Twofold, 2 * kTerms> inverses;
  inverses[0] = {1, 0};
  for (size_t n = 1; n < inverses.size(); ++n) {
    inverses[n] = inverses[n - 1] / static_cast<double>(n);
  }
  return inverses;
}();

using Twofolds = TwofoldOf<TwoLanes>;

constexpr Twofolds side_by_side(Twofold a, Twofold b) {
  return {TwoLanes{a.high, b.high}, TwoLanes{a.low, b.low}};
}

// An angle as a rest of at most pi / 4, and a number of quarters of a turn.
struct Reduced {
  Twofold rest;
  int quadrant;

  size_t first_term() const { return quadrant % 2 == 0 ? 1 : 0; }
};

Reduced reduce(double angle, int more_quarters) {
  const double turned = std::floor(angle / kHalfPi.high + 0.5);
  const int quadrant = (static_cast<int>(turned) + more_quarters) & 3;
  if (turned == 0 && angle != 0) return {{angle, 0}, quadrant};
  return {Twofold{angle, 0} + -(kHalfPi * Twofold{turned, 0}), quadrant};
}

// The sum of (-square)^n / (2n + first)!, where `inverse(2n)` is the inverse of that factorial.
// Later terms are so small that a double is precise enough.
template <class Number, class Inverse>
TwofoldOf<Number> alternating_series(TwofoldOf<Number> square, const Inverse& inverse) {
  constexpr size_t kPreciseTerms = 5;
  Number rest{};
  for (size_t n = kTerms - 1; n >= kPreciseTerms; --n) {
    rest = inverse(2 * n).high - square.high * rest;
  }
  TwofoldOf<Number> sum{rest, {}};
  for (size_t n = kPreciseTerms; n-- > 0;) sum = inverse(2 * n) + -(square * sum);
  return sum;
}

Twofold sine_from_series(const Reduced& angle, Twofold series) {
  const Twofold result = angle.quadrant % 2 == 0 ? angle.rest * series : series;
  return angle.quadrant < 2 ? result : -result;
}

// The sine after `quarters` further quarters of a turn: the cosine after one.
Twofold precise_sine(double angle, int quarters) {
  const Reduced a = reduce(angle, quarters);
  const auto inverse = [&a](size_t n) { return kInverseFactorials[n + a.first_term()]; };
  return sine_from_series(a, alternating_series(a.rest * a.rest, inverse));
}

std::pair<double, double> two_sines(double first, double second, int quarters) {
  const Reduced a = reduce(first, quarters);
  const Reduced b = reduce(second, quarters);
  const auto inverses = [&](size_t n) {
    return side_by_side(kInverseFactorials[n + a.first_term()],
                        kInverseFactorials[n + b.first_term()]);
  };
  const Twofolds rests = side_by_side(a.rest, b.rest);
  const Twofolds series = alternating_series(rests * rests, inverses);
  return {sine_from_series(a, {series.high[0], series.low[0]}).high,
          sine_from_series(b, {series.high[1], series.low[1]}).high};
}

// Right to about a thousandth for the sines of angles up to pi / 6.
double approximate_arcsine(double sine) {
  const double square = sine * sine;
  return sine * (1 + square * (1.0 / 6 + square * (3.0 / 40 + square * (15.0 / 336))));
}

}  // namespace

double sine(double angle) {
  return precise_sine(angle, 0).high;
}

double cosine(double angle) {
  return precise_sine(angle, 1).high;
}

std::pair<double, double> sines(double first, double second) {
  return two_sines(first, second, 0);
}

std::pair<double, double> cosines(double first, double second) {
  return two_sines(first, second, 1);
}

// Newton's method. Each step doubles the number of right digits.
double arcsine(double sine) {
  if (sine >= 1) return kHalfPi.high;
  double angle = sine <= 0.5 ? approximate_arcsine(sine)
                             : kHalfPi.high - 2 * approximate_arcsine(std::sqrt((1 - sine) / 2));
  const double cosine = std::sqrt((1 - sine) * (1 + sine));
  constexpr double kPrecise = 0x1p-36;
  constexpr int kStepsMax = 5;
  for (int i = 0; i < kStepsMax; ++i) {
    const Twofold error = Twofold{sine, 0} + -precise_sine(angle, 0);
    const double step = error.high / cosine;
    angle += step;
    if (std::fabs(step) < kPrecise * angle) break;
  }
  return angle;
}

}  // namespace kvorum::command

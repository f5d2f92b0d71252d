#include "command/real.h"

#include <fmt/format.h>
#include <gmp.h>
#include <mpfr.h>

#include <algorithm>
#include <bit>
#include <cstdlib>

#include "command/parse.h"

namespace kvorum::command {

namespace {

constexpr mpfr_prec_t kMantissaBits = 64;
constexpr int64_t kExponentMin = -16445;
constexpr int64_t kExponentMax = kRealMax.exponent;
constexpr size_t kLongest = 5120;
// Beyond the exponent of any number, whatever digits precede it.
constexpr int64_t kExponentFar = 1'000'000;
constexpr size_t kPlaces = 17;
constexpr uint64_t kPlacesScale = 100'000'000'000'000'000;
static_assert(sizeof(long) == sizeof(uint64_t), "mantissas are passed to MPFR as `long`");

class BigInteger {
 public:
  BigInteger() { mpz_init(value_); }
  ~BigInteger() { mpz_clear(value_); }
  BigInteger(const BigInteger&) = delete;
  BigInteger& operator=(const BigInteger&) = delete;

  mpz_ptr get() { return value_; }

 private:
  mpz_t value_;
};

// Its exponent has MPFR's default range, which nothing here exceeds.
class BigFloat {
 public:
  explicit BigFloat(mpfr_prec_t bits = kMantissaBits) { mpfr_init2(value_, bits); }
  explicit BigFloat(const Real& real) : BigFloat() {
    mpfr_set_ui_2exp(value_, real.mantissa, real.exponent, MPFR_RNDN);
    if (real.infinite) mpfr_set_inf(value_, 1);
    if (real.negative) mpfr_neg(value_, value_, MPFR_RNDN);
  }
  ~BigFloat() { mpfr_clear(value_); }
  BigFloat(const BigFloat&) = delete;
  BigFloat& operator=(const BigFloat&) = delete;

  mpfr_ptr get() { return value_; }

 private:
  mpfr_t value_;
};

// `number` is not zero, and MPFR has returned `ternary` when it rounded it. nullopt if it is out of
// range.
std::optional<Real> to_real(mpfr_ptr number, int ternary) {
  if (mpfr_get_exp(number) - kMantissaBits < kExponentMin) {
    // The range belongs to the thread, and scripts rely on its default.
    const mpfr_exp_t before = mpfr_get_emin();
    mpfr_set_emin(kExponentMin + 1);  // MPFR's mantissas are in [0.5, 1)
    mpfr_subnormalize(number, mpfr_check_range(number, ternary, MPFR_RNDN), MPFR_RNDN);
    mpfr_set_emin(before);
    if (mpfr_zero_p(number)) return std::nullopt;
  }
  const int64_t exponent = std::max(mpfr_get_exp(number) - kMantissaBits, kExponentMin);
  if (exponent > kExponentMax) return std::nullopt;
  const bool negative = mpfr_signbit(number);
  mpfr_abs(number, number, MPFR_RNDN);
  mpfr_mul_2si(number, number, -exponent, MPFR_RNDN);
  return Real{negative, false, mpfr_get_ui(number, MPFR_RNDN), static_cast<int>(exponent)};
}

__extension__ using Wide = unsigned __int128;

// To the nearest integer, and from halfway to the even one.
Wide rounded_quotient(Wide dividend, Wide divisor) {
  const Wide quotient = dividend / divisor;
  const Wide rest = dividend - quotient * divisor;
  return quotient + (rest + (quotient & 1) > divisor - rest ? 1 : 0);
}

// Most numbers are a few digits, perhaps with a point. nullopt: this one is not.
std::optional<Real> parse_short_decimal(std::string_view text) {
  constexpr size_t kShortMax = 19;  // so that the digits fit 64 bits
  if (text.size() > kShortMax || text.empty() || text == ".") return std::nullopt;
  const size_t point = text.find('.');
  uint64_t digits = 0;
  uint64_t scale = 1;
  for (size_t i = 0; i < text.size(); ++i) {
    if (i == point) continue;
    if (text[i] < '0' || text[i] > '9') return std::nullopt;
    digits = digits * 10 + static_cast<uint64_t>(text[i] - '0');
    if (i > point) scale *= 10;
  }
  if (digits == 0) return Real{};
  const int exponent = std::countl_zero(scale) - std::countl_zero(digits);
  digits <<= std::countl_zero(digits);
  scale <<= std::countl_zero(scale);
  // The quotient has exactly 64 bits, also after rounding.
  const int shift = digits < scale ? 64 : 63;
  const auto mantissa = static_cast<uint64_t>(rounded_quotient(Wide{digits} << shift, scale));
  return Real{false, false, mantissa, exponent - shift};
}

// The digits of the number's magnitude times kPlacesScale, rounded to an integer.
std::string scaled_digits(const Real& value) {
  if (value.exponent <= 0 && value.exponent > -128) {
    const Wide scaled =
        rounded_quotient(Wide{value.mantissa} * kPlacesScale, Wide{1} << -value.exponent);
    const auto whole = static_cast<uint64_t>(scaled / kPlacesScale);
    const auto places = static_cast<uint64_t>(scaled - Wide{whole} * kPlacesScale);
    return whole == 0 ? std::to_string(places) : fmt::format("{}{:0{}}", whole, places, kPlaces);
  }
  BigFloat exact(2 * kMantissaBits);
  mpfr_set_ui_2exp(exact.get(), value.mantissa, value.exponent, MPFR_RNDN);
  mpfr_mul_ui(exact.get(), exact.get(), kPlacesScale, MPFR_RNDN);
  BigInteger scaled;
  mpfr_get_z(scaled.get(), exact.get(), MPFR_RNDN);
  // The estimate can be one too large, and GMP asks for room for a sign and a terminator.
  std::string text(mpz_sizeinbase(scaled.get(), 10) + 2, '\0');
  mpz_get_str(text.data(), 10, scaled.get());
  text.resize(text.find('\0'));
  return text;
}

// Parses what follows an optional sign. MPFR's own parser accepts more, and depends on the locale.
class RealParser {
 public:
  explicit RealParser(std::string_view text) : rest_(text) {}

  std::optional<Real> parse() {
    if (is_word(rest_, "inf") || is_word(rest_, "infinity")) return Real{.infinite = true};
    const bool hex = rest_.size() > 2 && rest_[0] == '0' && (rest_[1] | 0x20) == 'x';
    if (hex) rest_.remove_prefix(2);
    if (!take_digits(hex)) return std::nullopt;
    int64_t exponent = 0;
    if (!rest_.empty() && !take_exponent(hex ? 'p' : 'e', exponent)) return std::nullopt;
    if (mpz_sgn(digits_.get()) == 0) return Real{};
    return hex ? from_hex(exponent - 4 * places_) : from_decimal(exponent - places_);
  }

 private:
  bool take_digits(bool hex) {
    std::string digits;
    bool point = false;
    for (; !rest_.empty(); rest_.remove_prefix(1)) {
      const char c = rest_[0];
      if (c == '.' && !point) {
        point = true;
        continue;
      }
      const bool letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'f';
      if ((c < '0' || c > '9') && !(hex && letter)) break;
      digits.push_back(c);
      if (point) ++places_;
    }
    return !digits.empty() && mpz_set_str(digits_.get(), digits.c_str(), hex ? 16 : 10) == 0;
  }

  bool take_exponent(char letter, int64_t& exponent) {
    if ((rest_[0] | 0x20) != letter) return false;
    rest_.remove_prefix(1);
    const bool negative = rest_.starts_with('-');
    if (negative || rest_.starts_with('+')) rest_.remove_prefix(1);
    if (rest_.empty()) return false;
    for (char c : rest_) {
      if (c < '0' || c > '9') return false;
      exponent = std::min(exponent * 10 + (c - '0'), kExponentFar);
    }
    if (negative) exponent = -exponent;
    return true;
  }

  std::optional<Real> from_hex(int64_t exponent) {
    BigFloat number;
    return to_real(number.get(), mpfr_set_z_2exp(number.get(), digits_.get(), exponent, MPFR_RNDN));
  }

  std::optional<Real> from_decimal(int64_t exponent) {
    // At most kLongest digits precede it.
    if (std::abs(exponent) > 3 * static_cast<int64_t>(kLongest)) return std::nullopt;
    BigFloat exact(static_cast<mpfr_prec_t>(mpz_sizeinbase(digits_.get(), 2)));
    mpfr_set_z(exact.get(), digits_.get(), MPFR_RNDN);
    BigInteger power;
    mpz_ui_pow_ui(power.get(), 10, static_cast<uint64_t>(std::abs(exponent)));
    const auto scale = exponent < 0 ? mpfr_div_z : mpfr_mul_z;
    BigFloat number;
    return to_real(number.get(), scale(number.get(), exact.get(), power.get(), MPFR_RNDN));
  }

  std::string_view rest_;
  BigInteger digits_;
  int64_t places_ = 0;  // digits after the point
};

}  // namespace

bool operator<(const Real& a, const Real& b) {
  return mpfr_less_p(BigFloat(a).get(), BigFloat(b).get()) != 0;
}

std::optional<Real> parse_real(std::string_view text) {
  if (text.empty() || text.size() >= kLongest) return std::nullopt;
  const bool negative = text[0] == '-';
  if (negative || text[0] == '+') text.remove_prefix(1);
  std::optional<Real> real = parse_short_decimal(text);
  if (!real) real = RealParser(text).parse();
  if (real) real->negative = negative;
  return real;
}

std::optional<Real> add(const Real& a, const Real& b) {
  if (a.infinite || b.infinite) return std::nullopt;
  if (a.mantissa == 0) return b;
  if (b.mantissa == 0) return a;
  BigFloat sum(a);
  const int ternary = mpfr_add(sum.get(), sum.get(), BigFloat(b).get(), MPFR_RNDN);
  return mpfr_zero_p(sum.get()) ? Real{} : to_real(sum.get(), ternary);
}

std::string format_real(const Real& value) {
  std::string text = scaled_digits(value);
  if (text == "0") return text;
  if (text.size() <= kPlaces) text.insert(0, kPlaces + 1 - text.size(), '0');
  text.insert(text.size() - kPlaces, 1, '.');
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return value.negative ? "-" + text : text;
}

}  // namespace kvorum::command

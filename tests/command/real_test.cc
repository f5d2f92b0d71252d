// Floating-point numbers are those of an x86 processor, on every processor.
#include "command/real.h"

#include <gtest/gtest.h>
#include <mpfr.h>

#include <array>
#include <cfloat>
#include <cstdio>
#include <random>

#include "command/parse.h"

namespace kvorum::command {
namespace {

std::string sum(std::string_view a, std::string_view b) {
  const auto first = parse_real(a);
  const auto second = parse_real(b);
  if (!first || !second) return "not a number";
  const auto result = add(*first, *second);
  return result ? format_real(*result) : "not finite";
}

TEST(Real, AddsAsRedisDoesOnX86) {
  EXPECT_EQ(sum("10.50", "0.1"), "10.6");
  EXPECT_EQ(sum("5.0e3", "2.0e2"), "5200");
  EXPECT_EQ(sum("0.1", "0.2"), "0.3");
  EXPECT_EQ(sum("3", "1.000000000000000005"), "4.00000000000000001");
  EXPECT_EQ(sum("-0.5", "0.5"), "0");
  EXPECT_EQ(sum("1e-30", "-2e-30"), "0");
  EXPECT_EQ(sum("18446744073709551615", "2"), "18446744073709551616");
  EXPECT_EQ(sum("0x1p4", "0x.8"), "16.5");
}

TEST(Real, RefusesWhatIsNoNumber) {
  for (const char* text : {"", " 1", "1 ", "nan", "0x", "1e", "--1", ".", "1e5000", "1e-5000"}) {
    EXPECT_FALSE(parse_real(text)) << text;
  }
  EXPECT_EQ(sum("inf", "1"), "not finite");
  EXPECT_EQ(sum("1.1e4932", "1.1e4932"), "not finite");
}

uint64_t mantissa_of(std::string_view text) {
  return parse_real(text).value_or(Real()).mantissa;
}

TEST(Real, RoundsOnceAtBothEndsOfTheRange) {
  EXPECT_FALSE(parse_real("0x1p-16446"));
  EXPECT_EQ(mantissa_of("0x1.00000000000000001p-16446"), 1U);
  EXPECT_EQ(mantissa_of("0x2.8p-16445"), 2U);
  EXPECT_EQ(mantissa_of("0x2.80000000000000001p-16445"), 3U);
  EXPECT_EQ(mantissa_of("0x3.7ffffffffffffffffp-16445"), 3U);
  EXPECT_EQ(mantissa_of("0xffffffffffffffff.7p16320"), UINT64_MAX);
  EXPECT_FALSE(parse_real("0xffffffffffffffff.8p16320"));
}

TEST(Real, LeavesTheExponentRangeOfItsThreadAlone) {
  const mpfr_exp_t before = mpfr_get_emin();
  EXPECT_EQ(mantissa_of("4e-4951"), 1U);
  EXPECT_EQ(mpfr_get_emin(), before);
}

// With an exponent, a number is parsed by MPFR.
TEST(Real, ShortDecimalsAreRoundedLikeAllOthers) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 50'000; ++i) {
    std::string text = std::to_string(random() >> random() % 64);
    if (random() % 8 == 0) text.assign(text.size(), '9');
    if (random() % 8 == 0) text.insert(0, random() % 18, '0');
    if (random() % 8 != 0) text.insert(random() % (text.size() + 1), ".");
    const Real quick = parse_real(text).value();
    const Real general = parse_real(text + "e0").value();
    ASSERT_EQ(quick.mantissa, general.mantissa) << text;
    ASSERT_EQ(quick.exponent, general.exponent) << text;
  }
}

TEST(Real, HalfOfTheLastPlaceIsRoundedToEven) {
  EXPECT_EQ(sum("0x1p-18", "0"), "0.00000381469726562");
  EXPECT_EQ(sum("0x3p-18", "0"), "0.00001144409179688");
}

// Only on processors that have the format themselves.
#if LDBL_MANT_DIG == 64
std::string random_number(std::mt19937_64& random) {
  std::string text = random() % 3 == 0 ? "-" : "";
  for (uint64_t i = random() % 22; i > 0; --i) text += static_cast<char>('0' + random() % 10);
  text += '.';
  for (uint64_t i = 1 + random() % 25; i > 0; --i) text += static_cast<char>('0' + random() % 10);
  if (random() % 4 == 0) text += "e" + std::to_string(static_cast<int>(random() % 60) - 30);
  return text;
}

TEST(Real, AgreesWithTheProcessor) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 5000; ++i) {
    const std::string a = random_number(random);
    const std::string b = random_number(random);
    std::array<char, 200> expected{};
    std::snprintf(expected.data(), expected.size(), "%.17Lf",
                  *parse_long_double(a) + *parse_long_double(b));
    std::string text = expected.data();
    text.erase(text.find_last_not_of('0') + 1);
    if (text.ends_with('.')) text.pop_back();
    if (text == "-0") text = "0";
    ASSERT_EQ(sum(a, b), text) << a << " + " << b;
  }
}
#endif

}  // namespace
}  // namespace kvorum::command

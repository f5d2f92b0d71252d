#include "base/percent_escapes.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(PercentEscapes, EscapeWhatIsNotPlain) {
  const auto is_a = [](char c) { return c == 'a'; };
  EXPECT_EQ(percent_escaped("a/\xfe", is_a), "a%2F%FE");
  EXPECT_EQ(percent_escaped("a/\xfe", is_a, HexDigits::kLower), "a%2f%fe");
}

TEST(PercentEscapes, DecodeEveryByte) {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) bytes += static_cast<char>(byte);
  for (const HexDigits digits : {HexDigits::kUpper, HexDigits::kLower}) {
    const auto is_plain = [](char) { return false; };
    EXPECT_EQ(strictly_percent_decoded(percent_escaped(bytes, is_plain, digits)), bytes);
  }
  EXPECT_EQ(strictly_percent_decoded("%2541+"), "%41+");
}

TEST(PercentEscapes, KeepOrRefuseALonePercentSign) {
  for (const char* text : {"%", "a%4", "%4g", "%-1", "%+1", "100%%"}) {
    EXPECT_EQ(percent_decoded(text), text);
    EXPECT_EQ(strictly_percent_decoded(text), std::nullopt) << text;
  }
  EXPECT_EQ(percent_decoded("%%41"), "%A");
}

}  // namespace
}  // namespace kvorum

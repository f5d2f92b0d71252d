#include "base/short_bytes.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

namespace kvorum {
namespace {

TEST(ShortBytes, ACopyOfAnyLengthTouchesNothingElse) {
  for (std::string text; text.size() < 80; text.push_back(static_cast<char>('0' + text.size()))) {
    const std::vector<char> exact(text.begin(), text.end());
    std::string out(text.size() + 2, '-');
    EXPECT_EQ(copy_bytes({exact.data(), exact.size()}, &out[1]), &out.back());
    EXPECT_EQ(out, "-" + text + "-");
  }
}

TEST(ShortBytes, AreOrderedLikeStrings) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 20'000; ++i) {
    std::string a(random() % 80, '\0');
    for (char& c : a) c = static_cast<char>(random());
    std::string b = a;
    if (random() % 2 == 0) b.resize(random() % 80);
    if (!b.empty() && random() % 2 == 0) b[random() % b.size()] = static_cast<char>(random());
    ASSERT_EQ(compare_bytes(a, b) < 0, a < b) << i;
    ASSERT_EQ(compare_bytes(a, b) > 0, a > b) << i;
  }
}

TEST(ShortBytes, TheLeadingWordIsFilledUpWithZeros) {
  EXPECT_EQ(leading_word(""), 0U);
  EXPECT_EQ(leading_word("\xff\x01"), 0xff01000000000000U);
  EXPECT_EQ(leading_word("123456789"), 0x3132333435363738U);
}

}  // namespace
}  // namespace kvorum

#include "base/joined.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum {
namespace {

TEST(Joined, HasTheFormatsOfByteWriterAtAnyLength) {
  for (std::string text; text.size() < 300; text.push_back(static_cast<char>(text.size()))) {
    const uint64_t number = ~uint64_t{0} >> text.size() % 64;
    const auto half = static_cast<uint32_t>(number);
    std::string expected;
    ByteWriter writer(expected);
    writer.varint(number);
    writer.varint(half);
    writer.raw(text);
    writer.u32_be(half);
    writer.u8('x');
    const Joined joined(NumberBytes::varints(number, half), text, NumberBytes::u32_be(half),
                        NumberBytes::u8('x'));
    ASSERT_EQ(joined.view(), expected);
  }
}

TEST(Joined, TakesTheLowestSixBytesOfANumber) {
  EXPECT_EQ(Joined(NumberBytes::u48_be(0x7878616263646566), "g").view(), "abcdefg");
}

}  // namespace
}  // namespace kvorum

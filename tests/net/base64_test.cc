#include "net/base64.h"

#include <gtest/gtest.h>

namespace kvorum::net {
namespace {

TEST(Base64, PadsWhatItEncodes) {
  EXPECT_EQ(encode_base64(""), "");
  EXPECT_EQ(encode_base64("k"), "aw==");
  EXPECT_EQ(encode_base64("kv"), "a3Y=");
  EXPECT_EQ(encode_base64("\xfb\xff\xfe"), "+//+");
}

TEST(Base64, DecodesWithAndWithoutPadding) {
  EXPECT_EQ(decode_base64(""), "");
  EXPECT_EQ(decode_base64("aw=="), "k");
  EXPECT_EQ(decode_base64("aw"), "k");
  EXPECT_EQ(decode_base64("a3Y"), "kv");
}

TEST(Base64, KeepsBytesOfAnyLength) {
  std::string bytes;
  for (int size = 0; size < 6200; ++size) {
    ASSERT_EQ(decode_base64(encode_base64(bytes)), bytes) << size;
    bytes += static_cast<char>(size * 7);
  }
}

TEST(Base64, RefusesOtherBytes) {
  for (const char* text : {"a=w=", " aw=", "a w=", "aw\n", "    a3Yh", "a3Yh\r\n\r\n", "a3Yh----",
                           "a_Yh", "a3Y\xe8"}) {
    EXPECT_EQ(decode_base64(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace kvorum::net

#include "base/sip_hash.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

// The rows of members are stored by these hashes. Python 3.11 computes the same for bytes, with
// PYTHONHASHSEED=0.
TEST(SipHash, GivesTheKnownResultsForEachKindOfEnding) {
  EXPECT_EQ(sip_hash({}, "a"), 0x407448d2b89b1813U);
  EXPECT_EQ(sip_hash({}, "abcdefg"), 0x6db12aae9070f506U);
  EXPECT_EQ(sip_hash({}, "abcdefgh"), 0x3f7b849c0b8e35eaU);
  EXPECT_EQ(sip_hash({}, "abcdefghi"), 0xf89b34a3d11eb6e5U);
  EXPECT_EQ(sip_hash({}, "abcdefghijklmno"), 0x1fd27a29b0e9dc7aU);
  EXPECT_EQ(sip_hash({}, "abcdefghijklmnop"), 0x94f60d3d29e6a312U);
  EXPECT_EQ(sip_hash({}, "abcdefghijklmnopqrst"), 0xcad1d77b2c973cd5U);
}

}  // namespace
}  // namespace kvorum

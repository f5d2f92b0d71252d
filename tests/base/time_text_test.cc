#include "base/time_text.h"

#include <gtest/gtest.h>

#include <chrono>
#include <limits>

namespace kvorum {
namespace {

TEST(TimeText, WritesTimesInUtc) {
  constexpr UnixMillis kLeapDay = 1'709'175'845'006;
  EXPECT_EQ(utc_text(kLeapDay), "2024-02-29T03:04:05Z");
  EXPECT_EQ(time_text(kLeapDay), "2024-02-29T03:04:05.006Z");
  EXPECT_EQ(http_date(784'111'777'000), "Sun, 06 Nov 1994 08:49:37 GMT");
}

TEST(TimeText, WritesAnyTimeThatAFileCanHold) {
  EXPECT_EQ(time_text(0), "1970-01-01T00:00:00.000Z");
  EXPECT_EQ(time_text(std::numeric_limits<UnixMillis>::max()), "584556019-04-03T14:25:51.615Z");
}

TEST(TimeText, ReadsDurationsAsGoDoes) {
  EXPECT_EQ(parse_duration("500ms"), std::chrono::milliseconds(500));
  EXPECT_EQ(parse_duration("1h0.5m"), std::chrono::seconds(3630));
  EXPECT_EQ(parse_duration("35999999s"), std::chrono::seconds(35'999'999));
  for (const char* text : {"", "10", "s", "-1s", "1 s", "1d", "1e3s", "9999999h"}) {
    EXPECT_FALSE(parse_duration(text)) << text;
  }
}

}  // namespace
}  // namespace kvorum

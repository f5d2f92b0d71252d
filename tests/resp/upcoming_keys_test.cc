#include "resp/upcoming_keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

namespace kvorum::resp {
namespace {

using testing::ElementsAre;

std::vector<std::string_view> keys_in(std::string_view input, size_t position = 1) {
  std::array<std::string_view, 3> keys;
  const size_t found = upcoming_keys(input, position, keys);
  return {keys.begin(), keys.begin() + static_cast<ptrdiff_t>(found)};
}

const std::string kGet = "*2\r\n$3\r\nGET\r\n$1\r\n";

TEST(UpcomingKeys, AreThoseOfCompleteCommandsWithOneArgument) {
  EXPECT_THAT(keys_in(kGet + "a\r\n" + kGet + "b\r\n"), ElementsAre("a", "b"));
  EXPECT_THAT(keys_in(kGet + "a\r\n" + kGet + "b\r\n" + kGet + "c\r\n" + kGet + "d\r\n"),
              ElementsAre("a", "b", "c"));
  EXPECT_THAT(keys_in(kGet + "a\r\n*1\r\n$4\r\nPING\r\n" + kGet + "b\r\n"), ElementsAre("a"));
  EXPECT_THAT(keys_in("*2\r\n$3\r\nGET\r\n$0\r\n\r\n"), ElementsAre(""));
}

TEST(UpcomingKeys, MayBeAtAnyPosition) {
  const std::string input = "*3\r\n$4\r\nHGET\r\n$1\r\nh\r\n$1\r\nf\r\n" + kGet + "a\r\n";
  EXPECT_THAT(keys_in(input, 1), ElementsAre("h", "a"));
  EXPECT_THAT(keys_in(input, 2), ElementsAre("f"));
  EXPECT_THAT(keys_in(input, 3), ElementsAre());
}

TEST(UpcomingKeys, AreNotReadBeyondTheInput) {
  const std::string whole = kGet + "a\r\n";
  for (size_t size = 0; size < whole.size(); ++size) {
    EXPECT_THAT(keys_in(std::string(whole, 0, size)), ElementsAre()) << size;
  }
  for (const char* strange : {"*2\r\n$99999999999999999999\r\n", "*2\r\n$\r\n", "*2\r\n$-1\r\nxxxx",
                              "*2\r\n$9999\r\nGET\r\n", "GET a\r\n", "*2\r\n$3"}) {
    EXPECT_THAT(keys_in(strange), ElementsAre()) << strange;
  }
}

}  // namespace
}  // namespace kvorum::resp

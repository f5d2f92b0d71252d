#include "server/failed_logins.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

namespace kvorum::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class FailedLoginsTest : public ::testing::Test {
 protected:
  FailedLogins::Attempt begin(const std::string& peer, std::optional<std::string_view> user,
                              const std::string& password) {
    return failed.begin({peer, user, password, password == "right"}, now);
  }
  bool passes(const std::string& peer, std::optional<std::string_view> user,
              const std::string& password) {
    FailedLogins::Attempt attempt = begin(peer, user, password);
    return failed.passes(attempt, now);
  }
  // How many of these new guesses are answered at once.
  int guess(const std::string& peer, std::optional<std::string_view> user, int times) {
    int answered = 0;
    for (int i = 0; i < times; ++i) answered += passes(peer, user, std::to_string(++guesses));
    return answered;
  }

  FailedLogins failed{17};
  Monotonic now = seconds(100'000);
  int guesses = 0;
};

TEST_F(FailedLoginsTest, AllowsTenGuessesAndThenOneASecond) {
  EXPECT_EQ(guess("1.2.3.4:5", "ann", 100), 10);
  now += seconds(3);
  EXPECT_EQ(guess("1.2.3.4:6", "ann", 100), 3) << "ports make no difference";
  now += seconds(3600);
  EXPECT_EQ(guess("1.2.3.4:7", "ann", 100), 10);
}

TEST_F(FailedLoginsTest, ARightGuessIsNotAnsweredSoonerThanAWrongOne) {
  guess("1.2.3.4:5", "ann", 10);
  EXPECT_FALSE(passes("1.2.3.4:5", "ann", "right"));
  now += seconds(1);
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(passes("1.2.3.4:5", "ann", "right"));
  EXPECT_EQ(guess("1.2.3.4:5", "ann", 100), 1) << "a success forgives nothing";
}

TEST_F(FailedLoginsTest, OtherUsersAndAddressesDoNotWait) {
  guess("1.2.3.4:5", "ann", 1000);
  guess("1.2.3.4:5", std::nullopt, 1000);
  EXPECT_TRUE(passes("1.2.3.4:5", "bob", "right"));
  EXPECT_TRUE(passes("1.2.3.5:5", "ann", "right"));
}

TEST_F(FailedLoginsTest, AllNamesShareTheRepliesOfTheirAddress) {
  EXPECT_EQ(guess("1.2.3.4:5", std::nullopt, 100), 10);
  EXPECT_EQ(guess("1.2.3.4:5", "bob", 100), 0) << "that would reveal that bob exists";
  EXPECT_FALSE(passes("1.2.3.4:5", "bob", "right")) << "unanswered guesses count too";
}

TEST_F(FailedLoginsTest, OutdatedPasswordsDelayOnlyFailures) {
  int answered = 0;
  for (int i = 0; i < 1000; ++i) answered += passes("1.2.3.4:5", "ann", std::to_string(i % 3));
  EXPECT_EQ(answered, 10);
  EXPECT_TRUE(passes("1.2.3.4:5", "ann", "right"));
}

TEST_F(FailedLoginsTest, NewAttemptsDoNotOvertakeOneThatWaits) {
  guess("1.2.3.4:5", "ann", 10);
  FailedLogins::Attempt waiting = begin("1.2.3.4:6", "ann", "right");
  for (int i = 0; i < 10; ++i) {
    EXPECT_FALSE(failed.passes(waiting, now));
    now += milliseconds(100);
    EXPECT_EQ(guess("1.2.3.4:5", "ann", 5), 0);
  }
  EXPECT_TRUE(failed.passes(waiting, now));
}

TEST_F(FailedLoginsTest, TakesANetworkOfIPv6ForOneAddress) {
  guess("[2001:db8:1:2:3:4:5:6]:7", "ann", 10);
  EXPECT_EQ(guess("[2001:db8:1:2::1]:7", "ann", 1), 0);
  EXPECT_EQ(guess("[2001:db8:1:3::1]:7", "ann", 1), 1);
}

TEST_F(FailedLoginsTest, MoreAddressesThanFitNeitherFreeAGuesserNorDelayOthers) {
  guess("1.2.3.4:5", "ann", 10);
  for (int i = 0; i < 30'000; ++i) {
    ASSERT_EQ(guess("10.0." + std::to_string(i) + ":5", "ann", 1), 1);
  }
  EXPECT_FALSE(passes("1.2.3.4:5", "ann", "right"));
}

TEST_F(FailedLoginsTest, WarnsOnceAMinute) {
  guess("1.2.3.4:5", "ann", 10);
  const FailedLogins::Attempt attempt = begin("1.2.3.4:5", "ann", "wrong");
  EXPECT_TRUE(failed.should_warn(attempt, now));
  EXPECT_FALSE(failed.should_warn(attempt, now + seconds(59)));
  EXPECT_TRUE(failed.should_warn(attempt, now + seconds(60)));
}

}  // namespace
}  // namespace kvorum::server

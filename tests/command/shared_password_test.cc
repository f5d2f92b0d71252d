#include "command/acl/shared_password.h"

#include <gtest/gtest.h>

#include <string>

#include "base/feature_level.h"

namespace kvorum::command::acl {
namespace {

constexpr FeatureLevel kKeepsPassword = first_level_with(&FeatureLevel::has_lasting_password);

class OutdatedPassword : public ::testing::Test {
 protected:
  OutdatedPassword() {
    cluster_.members.emplace_back().id = raft::NodeId(1);
    cluster_.level = kKeepsPassword.previous();
    PasswordReport report{.node = 1, .run = 1, .started = old_[0], .option = old_};
    report.wanted = fresh_;
    password_.hear(report, cluster_, true, 1000);
  }

  const PasswordHashes old_{hash_password("old")};
  const PasswordHashes fresh_{hash_password("fresh")};
  const PasswordReport without_option_{.node = 1, .run = 2};
  raft::Configuration cluster_;
  SharedPassword password_;
};

TEST_F(OutdatedPassword, IsReportedAsLeftOutOnlyAtTheLevelThatKeepsTheNewerOne) {
  EXPECT_FALSE(password_.awaits(without_option_, cluster_, true));
  cluster_.level = kKeepsPassword;
  EXPECT_TRUE(password_.awaits(without_option_, cluster_, true));
  password_.hear(without_option_, cluster_, true, 2000);
  EXPECT_EQ(password_.hashes(), fresh_);
}

TEST_F(OutdatedPassword, IsNotReportedAsLeftOutBeforeThatWhileAnotherMemberHasIt) {
  cluster_.members.emplace_back().id = raft::NodeId(2);
  password_.hear({.node = 2, .run = 1, .started = old_[0], .option = old_}, cluster_, true, 2000);
  EXPECT_FALSE(password_.awaits(without_option_, cluster_, true));
}

TEST_F(OutdatedPassword, TakesTheNewerOneWithItInTheLogOfAnEarlierLevel) {
  password_.hear(without_option_, cluster_, true, 2000);
  EXPECT_EQ(password_.hashes(), PasswordHashes());
}

}  // namespace
}  // namespace kvorum::command::acl

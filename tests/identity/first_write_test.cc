#include "replica/members/first_write.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "command/acl/shared_password.h"
#include "command/batch.h"

namespace kvorum::replica {
namespace {

bool counts_as_client_write(const std::vector<std::vector<std::string_view>>& commands) {
  command::BatchBuilder batch;
  batch.add_expire_due(10);
  for (const std::vector<std::string_view>& args : commands) batch.add(args);
  return has_client_write(batch.take());
}

TEST(FirstWrite, OnlyWhatNodesWriteByThemselvesDoesNotCount) {
  EXPECT_FALSE(counts_as_client_write({}));
  EXPECT_FALSE(counts_as_client_write({{"REPORTER", "ADD", "r"}, {"USERS", "INITIAL", "u"}}));
  EXPECT_FALSE(counts_as_client_write({{"EVAL", "script", "0", "services/_health/_checker"}}));
  EXPECT_TRUE(counts_as_client_write({{"REPORTER", "ADD", "r"}, {"SET", "k", "v"}}));
  EXPECT_TRUE(counts_as_client_write({{"FLUSHALL"}}));
  EXPECT_TRUE(counts_as_client_write({{"EVAL", "script", "0", "argument"}}));
  EXPECT_TRUE(counts_as_client_write({{"USERS", "REMOVE", "u"}}));
}

TEST(FirstWrite, APasswordCountsIfAClientHasSetIt) {
  command::acl::PasswordReport report{.node = 1, .run = 1};
  EXPECT_FALSE(counts_as_client_write({{"USERS", "PASSWORD", command::acl::encode(report)}}));
  report.wanted.emplace();
  EXPECT_TRUE(counts_as_client_write({{"USERS", "PASSWORD", command::acl::encode(report)}}));
}

}  // namespace
}  // namespace kvorum::replica

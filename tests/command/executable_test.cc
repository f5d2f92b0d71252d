#include "command/executable.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "command/batch.h"
#include "tests/command/command_fixture.h"

namespace kvorum::command {
namespace {

using WordViews = std::vector<std::string_view>;

std::string batch_of(const WordViews& command, uint64_t value_bytes_max = kValueBytesMaxDefault) {
  BatchBuilder builder(value_bytes_max);
  builder.add(command);
  return builder.take();
}

bool fits(const std::string& data) {
  return is_executable(testing::test_table(), data);
}

TEST(Executable, IsWhatANodeLogs) {
  EXPECT_TRUE(fits(batch_of({"SET", "k", "v"})));
  EXPECT_TRUE(fits(batch_of({"get", "k"})));
  BatchBuilder builder;
  builder.add_transaction({}, std::vector<std::vector<std::string>>{{"GET", "a"}, {"DEL", "a"}});
  builder.add_expire_due(7);
  builder.add_history_policy(1, 2);
  std::string data = builder.take();
  identify(data, {raft::NodeId(1), 2, 3});
  EXPECT_TRUE(fits(data));
  EXPECT_TRUE(fits(BatchBuilder().take()));
}

// Each of these would terminate a node that executes it.
TEST(Executable, IsNotWhatNoNodeCouldExecute) {
  EXPECT_FALSE(fits(""));
  EXPECT_FALSE(fits("rubbish"));
  EXPECT_FALSE(fits(batch_of({"SET", "k", "v"}) + "x"));
  EXPECT_FALSE(fits(batch_of({"NOSUCH", "k"})));
  EXPECT_FALSE(fits(batch_of({"SET", "k"})));
  EXPECT_FALSE(fits(batch_of({"SET", "k", "v"}, uint64_t{1} << 40)));
  BatchBuilder builder;
  builder.add_transaction({}, std::vector<std::vector<std::string>>{{"GET", "a"}, {"NOSUCH"}});
  EXPECT_FALSE(fits(builder.take()));
  builder.set_work_limits({.databases = kDatabasesMax + 1});
  builder.add(WordViews{"SWAPDB", "0", "65536"});
  EXPECT_FALSE(fits(builder.take()));
  std::string last_incarnation = batch_of({"SET", "k", "v"});
  identify(last_incarnation, {raft::NodeId(1), UINT64_MAX, 1});
  EXPECT_FALSE(fits(last_incarnation));
}

}  // namespace
}  // namespace kvorum::command

#include "command/brief.h"

#include <gtest/gtest.h>

#include "command/batch.h"
#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {
namespace {

bool is_brief_with(std::string_view line, bool in_transaction) {
  const Words command = words(line);
  BatchBuilder batch;
  batch.add(std::vector<std::string_view>{"SET", "k", "v"});
  if (in_transaction) {
    batch.add_transaction({}, std::vector<Words>{words("HGET h f"), command});
  } else {
    batch.add(std::vector<std::string_view>(command.begin(), command.end()));
  }
  return is_brief_batch(test_table(), batch.take());
}

TEST(BriefBatch, HasOnlyCommandsWhoseTimeDoesNotDependOnTheData) {
  for (const bool in_transaction : {false, true}) {
    for (const char* line :
         {"ZADD z 1 m", "DEL a b", "INCR n", "SET k v EX 9", "LPOP l", "XADD s MAXLEN ~ 9 * f v"}) {
      EXPECT_TRUE(is_brief_with(line, in_transaction)) << line;
    }
    for (const char* line :
         {"LPOP l 9999999", "SUNIONSTORE a b", "SWAPDB 0 1", "GETDEL k", "GETEX k", "GETSET k v",
          "SET k v GET", "FLUSHALL", "XADD s MAXLEN 9 * f v", "EVAL return 0"}) {
      EXPECT_FALSE(is_brief_with(line, in_transaction)) << line;
    }
  }
  EXPECT_FALSE(is_brief_with("SET k " + std::string(1 << 20, 'v'), false));
  BatchBuilder batch;
  batch.add_expire_due(1000);
  EXPECT_FALSE(is_brief_batch(test_table(), batch.take()));
}

// A script may have to be rolled back.
TEST(BriefBatch, HasNoScripts) {
  int scripts = 0;
  for (const CommandSpec* spec : test_table().all_rows()) {
    if (!runs_script(*spec)) continue;
    ++scripts;
    EXPECT_FALSE(is_brief(*spec, std::vector<std::string_view>{spec->name, "x", "0"}));
  }
  EXPECT_GT(scripts, 0);
}

}  // namespace
}  // namespace kvorum::command::testing

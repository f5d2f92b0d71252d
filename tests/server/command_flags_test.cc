#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/commands/command_rows.h"

namespace kvorum::server {
namespace {

// The names of the rows with this flag, sorted.
std::string rows_flagged(command::Flag flag) {
  command::CommandTable table;
  add_all_rows(table);
  std::vector<std::string> names;
  for (const command::CommandSpec* row : table.all_rows()) {
    if (has_flag(*row, flag)) names.emplace_back(row->name);
  }
  std::ranges::sort(names);
  std::string text;
  for (const std::string& name : names) text += text.empty() ? name : " " + name;
  return text;
}

// COMMAND does not report these flags, so the comparisons with Redis do not see them.
TEST(CommandFlags, MarkWhatCannotShareAConnection) {
  EXPECT_EQ(rows_flagged(command::kFlagNeedsConnection),
            "auth client|reply hello monitor psubscribe psync punsubscribe quit replconf reset "
            "ssubscribe subscribe sunsubscribe sync unsubscribe");
  EXPECT_EQ(rows_flagged(command::kFlagSetsSession),
            "client|caching client|consistency client|no-evict client|setname client|tracking "
            "discard exec multi readonly readwrite select unwatch watch");
}

TEST(CommandFlags, MarkWhatRunsInSubscriptionsAndTransactions) {
  EXPECT_EQ(
      rows_flagged(command::kFlagWhileSubscribed),
      "ping psubscribe punsubscribe quit reset ssubscribe subscribe sunsubscribe unsubscribe");
  EXPECT_EQ(rows_flagged(command::kFlagNeverQueued), "discard exec multi quit reset watch");
}

TEST(CommandFlags, MarkWritesWhoseValuesArriveOnlyInTheReply) {
  EXPECT_EQ(rows_flagged(command::kFlagPops),
            "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin getdel hgetdel lmpop "
            "lpop rpop spop xreadgroup zmpop zpopmax zpopmin");
}

}  // namespace
}  // namespace kvorum::server

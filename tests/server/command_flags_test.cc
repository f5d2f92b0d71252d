#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/commands/command_rows.h"

namespace kvorum::server {
namespace {

// The names of the rows that have a property, sorted.
template <class Has>
std::string rows_where(Has has) {
  command::CommandTable table;
  add_all_rows(table);
  std::vector<std::string> names;
  for (const command::CommandSpec* row : table.all_rows()) {
    if (has(*row)) names.emplace_back(row->name);
  }
  std::ranges::sort(names);
  std::string text;
  for (const std::string& name : names) text += text.empty() ? name : " " + name;
  return text;
}

std::string rows_flagged(command::Flag flag) {
  return rows_where([flag](const command::CommandSpec& row) { return has_flag(row, flag); });
}

std::string rows_with(bool command::LocalRules::*rule) {
  return rows_where([rule](const command::CommandSpec& row) { return row.rules.*rule; });
}

// COMMAND does not report these flags, so the comparisons with Redis do not see them.
TEST(CommandFlags, MarkWhatCannotShareAConnection) {
  EXPECT_EQ(rows_flagged(command::kFlagNeedsConnection),
            "auth client|consul client|reply hello monitor psubscribe psync punsubscribe quit "
            "replconf reset ssubscribe subscribe sunsubscribe sync unsubscribe");
  EXPECT_EQ(rows_flagged(command::kFlagSetsSession),
            "client|caching client|consistency client|no-evict client|setname client|tracking "
            "discard exec multi readonly readwrite select unwatch watch");
}

TEST(CommandFlags, MarkWhatRunsInSubscriptionsAndTransactions) {
  EXPECT_EQ(
      rows_with(&command::LocalRules::while_subscribed),
      "ping psubscribe punsubscribe quit reset ssubscribe subscribe sunsubscribe unsubscribe");
  EXPECT_EQ(rows_with(&command::LocalRules::never_queued), "discard exec multi quit reset watch");
}

TEST(CommandFlags, MarkWritesWhoseValuesArriveOnlyInTheReply) {
  EXPECT_EQ(rows_flagged(command::kFlagPops),
            "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin getdel hgetdel lmpop "
            "lpop rpop spop xreadgroup zmpop zpopmax zpopmin");
}

}  // namespace
}  // namespace kvorum::server

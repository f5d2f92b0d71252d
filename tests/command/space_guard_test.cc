// The space budget: what is refused, what always works, and that counting changes nothing else.
#include "command/space_guard.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "command/brief.h"
#include "command_fixture.h"
#include "random_commands.h"

namespace kvorum::command {
namespace {

using namespace testing;
using ::testing::ElementsAre;
using ::testing::StartsWith;

SpaceBudget budget_of(storage::Store& store) {
  const std::unique_ptr<storage::Reader> reader = store.new_reader();
  const SpaceBudget budget = read_space_budget(reader->begin()).value_or(SpaceBudget());
  reader->end();
  return budget;
}

void leave_room(storage::Store& store, CommandRunner& run, uint64_t room, uint64_t spare = 0) {
  BatchBuilder batch;
  batch.add_space_budget(budget_of(store).used + room, spare);
  run.apply(batch.take());
}

class Space : public CommandTest {
 protected:
  Space() { run.keep_history(128 << 20); }

  void room(uint64_t bytes, uint64_t spare = 0) { leave_room(store_.get(), run, bytes, spare); }
  void make_hash(const std::string& key, int fields, size_t bytes) {
    Words command{"HSET", key};
    for (int i = 0; i < fields; ++i) {
      command.insert(command.end(), {std::to_string(i), std::string(bytes, 'v')});
    }
    ASSERT_EQ(run.run(command), std::to_string(fields));
  }
  void expect_refused(const std::function<std::string()>& write) {
    const uint64_t revision = run.applied().revision;
    const std::string history = run.history_bytes();
    EXPECT_THAT(write(), StartsWith("(error) NOSPACE"));
    EXPECT_EQ(run.applied().revision, revision);
    EXPECT_TRUE(run.history_bytes() == history);
    EXPECT_THAT(run.events(), ElementsAre());
  }
  void expect_refused(const Words& command) {
    expect_refused([&] { return run.run(command); });
  }
};

KVORUM_COMMAND_TESTS(Space);

TEST_P(Space, RefusesTheCopiesThatDoNotFitAndRunsTheWritesBehindThem) {
  make_hash("source", 100, 10'000);
  room(2'500'000);
  BatchBuilder batch;
  for (const char* line : {"COPY source a", "COPY source b", "COPY source c", "COPY source d",
                           "SET small 1", "DEL a"}) {
    const Words command = words(line);
    batch.add(std::vector<std::string_view>(command.begin(), command.end()));
  }
  const auto refused = StartsWith("-NOSPACE");
  EXPECT_THAT(run.apply(batch.take()),
              ElementsAre(":1\r\n", ":1\r\n", refused, refused, "+OK\r\n", ":1\r\n"));
  EXPECT_EQ(run("EXISTS a b c d"), "1");
}

TEST_P(Space, StopsAWriteWhenItCrossesTheBudget) {
  make_hash("source", 100, 10'000);
  room(3'000'000);
  const char* const copies = "for i = 1, 1e9 do redis.call('COPY', 'source', i) end";
  expect_refused({"EVAL", copies, "0"});
  expect_refused({"EVAL", fmt::format("pcall(function() {} end) return 1", copies), "0"});
  EXPECT_EQ(run("DBSIZE"), "1");
}

// The first command of a transaction uses up the room, so the second is stopped early or halfway.
TEST_P(Space, EveryKindOfWriteSurvivesBeingStopped) {
  const std::string pad(200, 'x');
  make_hash("hash", 20'000, 200);
  Words list{"RPUSH", "list"};
  Words set{"SADD", "set"};
  Words zset{"ZADD", "zset"};
  Words geo{"GEOADD", "geo"};
  for (int i = 0; i < 20'000; ++i) {
    const std::string member = std::to_string(i) + pad;
    list.push_back(member);
    set.push_back(member);
    zset.insert(zset.end(), {std::to_string(i), member});
    geo.insert(geo.end(), {fmt::format("{}", i / 1e4), "0", member});
  }
  for (const Words* command : {&list, &set, &zset, &geo}) ASSERT_EQ(run.run(*command), "20000");
  for (int i = 0; i < 40; ++i) run.run({"XADD", "stream", "*", "f", std::string(100'000, 'v')});
  run.run({"SET", "long", std::string(5 << 20, 'v')});
  run.run({"SET", "number", "1", "EX", "1000"});
  std::vector<Words> commands{list, set, zset, geo};
  for (Words& command : commands) command[1] = "new";
  for (const char* line : {"COPY hash new",
                           "COPY list new",
                           "COPY set new",
                           "COPY zset new",
                           "COPY stream new",
                           "COPY long new",
                           "COPY long hash REPLACE",
                           "SORT list ALPHA STORE new",
                           "SUNIONSTORE new set",
                           "SINTERSTORE new set set",
                           "SDIFFSTORE new set none",
                           "ZUNIONSTORE new 2 zset set",
                           "ZINTERSTORE new 2 zset zset",
                           "ZDIFFSTORE new 1 zset",
                           "ZRANGESTORE new zset 0 -1",
                           "GEOSEARCHSTORE new geo FROMLONLAT 0 0 BYRADIUS 900 km",
                           "BITOP NOT new long",
                           "RENAME long new",
                           "MOVE long 1",
                           "APPEND long more",
                           "SETRANGE long 6000000 more",
                           "INCREX number PERSIST",
                           "LMOVE list new LEFT LEFT"}) {
    commands.push_back(words(line));
  }
  for (const Words& command : commands) {
    for (const size_t used : {kPassingBytesMin - 500'000, kPassingBytesMin + 1}) {
      SCOPED_TRACE(fmt::format("{} {} after {} bytes", command[0], command[1], used));
      room(0);
      const Words first{"SET", "first", std::string(used, 'v')};
      EXPECT_THAT(run.exec({first, command}), StartsWith("(error) NOSPACE"));
    }
  }
  EXPECT_EQ(run("DBSIZE"), "8");
}

TEST_P(Space, ABriefEntryNeedsRoomForEachStringThatItRewrites) {
  const auto fits = [](const char* line, uint64_t room) {
    const Words command = words(line);
    BatchBuilder batch;
    for (int i = 0; i < 1000; ++i) {
      batch.add(std::vector<std::string_view>(command.begin(), command.end()));
    }
    return brief_batch_fits(test_table(), batch.take(), room);
  };
  EXPECT_FALSE(fits("SET a b", 1 << 20));
  EXPECT_TRUE(fits("SET a b", 1 << 30));
  EXPECT_FALSE(fits("APPEND a b", 1 << 30));
  EXPECT_FALSE(fits("MOVE a 1", 1 << 30));
  EXPECT_TRUE(fits("MOVE a 1", uint64_t{4} << 30));
}

TEST_P(Space, CountsTheHistoryOfAWrite) {
  room(150'000);
  expect_refused({"SET", "k", std::string(100'000, 'v')});
  run.keep_history(0);
  EXPECT_EQ(run.run({"SET", "k", std::string(100'000, 'v')}), "OK");
}

TEST_P(Space, LetsRemovalsThroughWithoutAnyRoom) {
  make_hash("large", 1000, 100);
  for (const char* line : {"MSET a 1 b 1 c 1", "RPUSH list 1 2 3", "ZADD zset 1 m", "SADD set m n",
                           "XADD stream 1-1 f v", "XADD stream 1-2 f v"}) {
    run(line);
  }
  room(0);
  expect_replies(run, {{"DEL a", "1"},
                       {"EXPIRE b 100", "1"},
                       {"GETDEL c", R"("1")"},
                       {"HDEL large 1 2", "2"},
                       {"LTRIM list 0 0", "OK"},
                       {"ZREM zset m", "1"},
                       {"SREM set m", "1"},
                       {"XDEL stream 1-1", "1"},
                       {"UNLINK large", "1"},
                       {"FLUSHALL", "OK"}});
  expect_refused(words("SET k v"));
}

TEST_P(Space, OutlastsTheRemovalOfAllRows) {
  run("SET k v");
  room(0);
  EXPECT_EQ(run("FLUSHALL"), "OK");
  expect_refused(words("SET k v"));
}

TEST_P(Space, RecordsNoReplacedValuesWithoutRoom) {
  for (const char* key : {"a", "b", "c"}) run.run({"SET", key, std::string(100'000, 'v')});
  room(1 << 20);
  const uint64_t before = run.applied().history.bytes;
  run("DEL a");
  const uint64_t with_room = run.applied().history.bytes;
  EXPECT_GT(with_room, before + 100'000);
  room(0);
  run("DEL b");
  run("EXPIRE c 100");
  EXPECT_LT(run.applied().history.bytes, with_room + 200);
}

TEST_P(Space, RenewsLocksAndRegistrationsWithoutAnyRoom) {
  run("SET lock mine PX 1000");
  run("SET lasting 1");
  room(0);
  expect_replies(run, {{"PEXPIRE lock 2000", "1"},
                       {"SET lock mine PX 3000", "OK"},
                       {"SET lock mine IFEQ mine PX 4000", "OK"},
                       {"SET lock other NX PX 4000", "(nil)"},
                       {"PTTL lock", "4000"}});
  EXPECT_EQ(run.run({"EVAL", "return redis.call('SET', 'lock', 'mine', 'PX', 9)", "0"}), "OK");
  expect_refused(words("SET lock longer PX 1000"));
  expect_refused(words("SET other mine PX 1000"));
  expect_refused(words("SET lasting 1"));
}

TEST_P(Space, JudgesATransactionAsAWhole) {
  run.run({"SET", "string", std::string(1000, 'v')});
  run("SET short 1");
  make_hash("hash", 1000, 100);
  run.run(in_database(1, {"SET", "elsewhere", std::string(1000, 'v')}));
  room(0);
  expect_refused([&] { return run.exec({words("DEL short"), words("SET new 1")}); });
  EXPECT_EQ(run.exec({words("SET first 1"), words("DEL string")}), "[OK, 1]");
  const Words large{"SET", "second", std::string(60'000, 'v')};
  expect_refused([&] { return run.exec({words("DEL hash"), large}); });
  EXPECT_EQ(run.exec({words("DEL hash"), {"SET", "second", std::string(40'000, 'v')}}), "[1, OK]");
  EXPECT_EQ(run.exec({in_database(1, {"FLUSHDB"}), words("SET third 1")}), "[OK, OK]");
}

TEST_P(Space, LeavesTheSpareToWritesThatDrainOrRearrange) {
  run("RPUSH waiting job1 job2");
  run("XADD stream 1-1 f v");
  run("XGROUP CREATE stream group 0");
  const Words take{"EVAL", "return redis.call('SET', 'taken', redis.call('LPOP', 'waiting'))", "0"};
  const Words deliver = words("XREADGROUP GROUP group me STREAMS stream >");
  room(0);
  expect_refused(take);
  expect_refused(deliver);
  room(0, 10'000);
  EXPECT_EQ(run.run(take), "OK");
  EXPECT_THAT(run.run(deliver), StartsWith(R"([["stream")"));
  EXPECT_EQ(run("RENAME taken done"), "OK");
  expect_refused(words("SET k v"));
}

TEST_P(Space, DoesNotCountTheSameRowsAgainAndAgain) {
  run.keep_history(0);
  room(1 << 20);
  const Words set{"SET", "k", std::string(100'000, 'v')};
  for (int i = 0; i < 30; ++i) ASSERT_EQ(run.run(set), "OK");
}

// With a budget that refuses nothing, whether it counts exactly or not.
TEST_P(Space, ChangesNoReplyAndNoEvent) {
  TestStore plain_store(StoreKind::kMemory);
  CommandRunner plain(plain_store.get());
  plain.keep_history(128 << 20);
  uint64_t seed = 0;
  for (const uint64_t bytes : {uint64_t{512} << 20, uint64_t{1} << 40}) {
    room(bytes);
    plain.expire_due(0);  // for the same log index
    for (const Words& command : random_commands(++seed, 1000)) {
      if (!is_write(*test_table().find_name(shown_key(command[0])))) continue;
      ASSERT_EQ(run.run(command), plain.run(command)) << fmt::format("{}", fmt::join(command, " "));
      ASSERT_EQ(run.events(), plain.events());
    }
  }
}

// Whether or not a member wants events, and whichever store it has.
TEST_P(Space, RefusesTheSameWritesOnAllMembers) {
  TestStore other_store(StoreKind::kMemory);
  CommandRunner other(other_store.get());
  other.keep_history(128 << 20);
  other.want_events = false;
  int number = 0;
  int refused = 0;
  for (const Words& command : random_commands(3, 2000)) {
    if (number++ % 50 == 0) {
      room(500, 100);
      leave_room(other_store.get(), other, 500, 100);
    }
    if (!is_write(*test_table().find_name(shown_key(command[0])))) continue;
    const std::string reply = run.run(command);
    ASSERT_EQ(reply, other.run(command)) << fmt::format("{}", fmt::join(command, " "));
    refused += reply.starts_with("(error) NOSPACE") ? 1 : 0;
  }
  EXPECT_GT(refused, 100);
  EXPECT_EQ(budget_of(store_.get()), budget_of(other_store.get()));
  EXPECT_TRUE(run.contents() == other.contents());
}

}  // namespace
}  // namespace kvorum::command

// The space budget: what is refused, what always works, and that counting changes nothing else.
#include "state/meter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "base/splitmix64.h"
#include "command/brief.h"
#include "command_fixture.h"
#include "random_commands.h"

namespace kvorum::command {
namespace {

using namespace testing;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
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

class LegacySpace : public Space {
 protected:
  LegacySpace() { store_.set_feature_level(first_level_with(&FeatureLevel::has_space_budget)); }
};

KVORUM_COMMAND_TESTS(LegacySpace);

std::string noise(size_t bytes, uint64_t seed = 0) {
  std::string text(bytes, '\0');
  for (char& byte : text) byte = static_cast<char>(splitmix64(seed));
  return text;
}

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

TEST_P(Space, ABriefEntryNeedsRoomForEachRowThatItMayRewrite) {
  const std::vector<Words> commands(1000, words("EXPIRE a 1"));
  BatchBuilder batch;
  batch.add_transaction({}, commands);
  const std::string many = batch.take();
  batch.add_transaction({}, std::span(commands).first(1));
  const std::string one = batch.take();
  EXPECT_FALSE(brief_batch_fits(one, 1 << 20));
  EXPECT_TRUE(brief_batch_fits(one, 1 << 30));
  EXPECT_FALSE(brief_batch_fits(many, 1 << 30));
  EXPECT_TRUE(brief_batch_fits(many, uint64_t{16} << 30));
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
  room(0, 1000);
  EXPECT_EQ(run("EXPIRE c 100"), "1");
  EXPECT_LT(run.applied().history.bytes, with_room + 200);
}

TEST_P(LegacySpace, RenewsLocksAndRegistrationsWithoutAnyRoom) {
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

TEST_P(LegacySpace, JudgesATransactionAsAWhole) {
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

TEST_P(LegacySpace, CountsNeitherIndexesNorRewrittenValues) {
  run.run({"SET", "zeros", std::string(60'000, '\0'), "EX", "100"});
  run("SET lasting 1");
  run("RPUSH waiting job");
  room(0);
  const uint64_t used = budget_of(store_.get()).used - run.applied().history.bytes;
  EXPECT_EQ(run("EXPIRE lasting 100"), "1");
  EXPECT_EQ(run.run({"SET", "zeros", noise(60'000), "EX", "100"}), "OK");
  EXPECT_EQ(budget_of(store_.get()).used - run.applied().history.bytes, used);
  expect_refused(words("RENAME waiting another-name"));
  room(0, 10'000);
  EXPECT_EQ(run("RENAME waiting another-name"), "OK");
  expect_refused(words("LMOVE another-name with-a-longer-name LEFT LEFT"));
}

TEST_P(Space, RenewsLocksAndRegistrationsWithoutAnyRoom) {
  const std::string record = noise(5000);
  const char* const script = "return redis.call('SET', 'lock', 'mine', 'PX', 9)";
  run("SET lock mine PX 1000");
  run.run({"SET", "instance", record, "PX", "1000"});
  room(0);
  expect_replies(run, {{"PEXPIRE lock 2000", "1"},
                       {"SET lock mine IFEQ mine PX 3000", "OK"},
                       {"SET lock your PX 4000", "OK"},
                       {"SET lock other NX PX 5000", "(nil)"},
                       {"PTTL lock", "4000"},
                       {"PEXPIRE instance 2000", "1"}});
  EXPECT_EQ(run.run({"SET", "instance", record, "PX", "3000"}), "OK");
  EXPECT_EQ(run.run({"SET", "instance", "12:00" + record.substr(5), "PX", "3000"}), "OK");
  EXPECT_EQ(run.run({"EVAL", script, "0"}), "OK");
  expect_refused(words("SET lock longer PX 1000"));
  expect_refused(words("SET other mine PX 1000"));
}

TEST_P(Space, GivesNoCreditForRowsThatAWriteAddsAndRemovesAgain) {
  const char* const script =
      "for i = 1, 10 do "
      "  for j = 1, 40 do redis.call('ZADD', 'z', 0, string.rep('m', 2000) .. j) end "
      "  redis.call('ZREMRANGEBYSCORE', 'z', 0, 0) "
      "end "
      "return redis.call('SET', 'new', ARGV[1])";
  run.keep_history(0);
  for (int i = 1; i <= 300; ++i) run(fmt::format("ZADD z {} {}", i, i));
  room(0, 10'000);
  expect_refused({"EVAL", script, "0", noise(20'000)});
}

TEST_P(Space, RemovesOneElementOfAnySize) {
  run.keep_history(0);
  run.run({"ZADD", "zset", "1", std::string(4 << 20, 'm'), "2", "other"});
  CommandRunner strict(store_.get(), {.changed_bytes_min = 1 << 20});
  leave_room(store_.get(), strict, 0);
  EXPECT_EQ(strict("ZREMRANGEBYRANK zset 0 0"), "1");
}

// Each of them adds rows, and is repeated until the spare is gone.
TEST_P(Space, CountsIndexesAndPendingEntries) {
  const std::string name = noise(4000);
  for (int i = 0; i < 100; ++i) {
    const std::string number = std::to_string(i);
    run.run({"SET", name + number, "1"});
    run.run({"HSET", "hash", name + number, "1"});
    run.run({"XADD", "stream", fmt::format("{}-1", i), "f", "v"});
  }
  run("XGROUP CREATE stream group 0");
  const std::vector<std::function<Words(const std::string&)>> writes{
      [&](const std::string& i) {
        return Words{"EXPIRE", name + i, "100"};
      },
      [&](const std::string& i) {
        return Words{"GETEX", name + "9" + i, "EX", "100"};
      },
      [&](const std::string& i) {
        return Words{"HGETEX", "hash", "EX", "100", "FIELDS", "1", name + i};
      },
      [&](const std::string& i) {
        return words("XNACK stream group FAIL IDS 1 " + i + "-1 FORCE");
      }};
  for (const auto& write : writes) {
    SCOPED_TRACE(write("0")[0]);
    room(0, write("0")[0] == "XNACK" ? 500 : 20'000);
    int done = 0;
    while (done < 10 && !run.run(write(std::to_string(done))).starts_with("(error)")) ++done;
    EXPECT_GT(done, 0);
    expect_refused(write(std::to_string(done)));
  }
}

// The old values may have taken no room.
TEST_P(Space, CountsAValueThatReplacesOneOfTheSameLength) {
  run.keep_history(0);
  const std::string zeros(1900, '\0');
  run.run({"SET", "string", zeros, "EX", "100"});
  run.run({"HSET", "hash", "field", zeros});
  run.run({"RPUSH", "list", zeros});
  run.run({"SADD", "set", zeros, "other"});
  run.run({"SADD", "source", noise(1800)});
  room(0, 1000);
  expect_refused({"SET", "string", noise(1900), "EX", "100"});
  expect_refused({"SETRANGE", "string", "0", noise(1800)});
  expect_refused({"HSET", "hash", "field", noise(1800)});
  expect_refused({"LSET", "list", "0", noise(1800)});
  expect_refused(words("SUNIONSTORE set source"));
  expect_refused([&] { return run.exec({words("DEL string"), {"SET", "new", noise(1800)}}); });
  EXPECT_EQ(run("SETRANGE string 1000 short"), "1900");
}

TEST_P(Space, StopsAWriteThatRewritesMoreThanMemoryShouldHold) {
  for (int i = 0; i < 40; ++i) {
    run.run({"SET", std::to_string(i), std::string(1'000'000, '\0'), "EX", "100"});
  }
  const char* const renew = "for i = 0, ARGV[1] do redis.call('EXPIRE', i % ARGV[2], 200 + i) end";
  room(0, 10'000);
  expect_refused({"EVAL", renew, "0", "39", "40"});
  EXPECT_EQ(run.run({"EVAL", renew, "0", "39", "20"}), "(nil)");
}

TEST_P(Space, CountsARowOnceHoweverOftenAWriteChangesIt) {
  run.keep_history(0);
  room(1 << 20);
  const char* const script =
      "for i = 1, 40000 do redis.call('RPUSH', 'list', i) redis.call('ZADD', 'zset', -i, i % 100) "
      "end return 1";
  EXPECT_EQ(run.run({"EVAL", script, "0"}), "1");
}

TEST_P(Space, LeavesTheSpareToWritesThatDrainOrRearrange) {
  run("RPUSH waiting job1 job2");
  make_hash("large", 1000, 100);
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
  expect_refused({"HSET", "large", "1", noise(1000)});
  EXPECT_EQ(run.exec({{"SET", "new", noise(3000)}, words("DEL done")}), "[OK, 1]");
  expect_refused(words("SET k v"));
}

TEST_P(LegacySpace, DoesNotCountTheSameRowsAgainAndAgain) {
  run.keep_history(0);
  room(1 << 20);
  const Words set{"SET", "k", std::string(100'000, 'v')};
  for (int i = 0; i < 30; ++i) ASSERT_EQ(run.run(set), "OK");
}

TEST_P(Space, PopsNoMoreThanTheClientsNodeCanHold) {
  const std::string a(6000, 'a');
  const std::string b(6000, 'b');
  const std::string c(20'000, 'c');
  run.run({"RPUSH", "list", a, b, c});
  run.run({"SADD", "set", a, b});
  run.run({"ZADD", "zset", "1", a, "2", b});
  run.work_limits.returned_bytes_max = 10'000;
  for (const char* line : {"LPOP list 2", "SPOP set 2", "ZPOPMIN zset 2"}) {
    EXPECT_THAT(run(line), StartsWith("(error) ERR the reply would exceed"));
    EXPECT_THAT(run.events(), ElementsAre());
  }
  EXPECT_THAT(run.exec({words("SPOP set"), words("SPOP set")}), HasSubstr("nothing was removed"));
  EXPECT_EQ(run("SCARD set"), "1");
  EXPECT_EQ(run("RPOP list").size(), c.size() + 2);
  EXPECT_EQ(run.run({"EVAL", "return #redis.call('LPOP', 'list', 2)", "0"}), "2");
}

// No list of commands decides this, so here is one.
TEST_P(Space, RefusesNoRemovalOfARandomSequence) {
  const std::set<std::string, std::less<>> removals{"del",
                                                    "unlink",
                                                    "getdel",
                                                    "flushdb",
                                                    "flushall",
                                                    "hdel",
                                                    "hgetdel",
                                                    "srem",
                                                    "spop",
                                                    "lpop",
                                                    "rpop",
                                                    "lmpop",
                                                    "ltrim",
                                                    "lrem",
                                                    "zrem",
                                                    "zpopmin",
                                                    "zpopmax",
                                                    "zmpop",
                                                    "zremrangebyrank",
                                                    "zremrangebyscore",
                                                    "zremrangebylex",
                                                    "xdel",
                                                    "xtrim",
                                                    "xack",
                                                    "xdelex",
                                                    "xackdel",
                                                    "persist",
                                                    "delall"};
  int tried = 0;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    for (const Words& command : random_commands(seed, 3000)) {
      const CommandSpec& spec = *test_table().find_name(shown_key(command[0]));
      if (!is_write(spec)) continue;
      const bool removes = removals.contains(spec.name);
      tried += removes ? 1 : 0;
      room(removes ? 0 : 512 << 20);
      EXPECT_THAT(run.run(command), Not(StartsWith("(error) NOSPACE")))
          << fmt::format("{}", fmt::join(command, " "));
    }
  }
  EXPECT_GT(tried, 500);
}

// Large collections of each type, and removals that are spread over them.
std::vector<Words> large_collections(int count) {
  std::vector<Words> commands{
      {"HSET", "hash"}, {"RPUSH", "list"}, {"SADD", "set"}, {"ZADD", "zset"}};
  for (int i = 0; i < count; ++i) {
    const std::string number = std::to_string(i);
    const std::string member = number + std::string(static_cast<size_t>(i % 7) * 20, 'x');
    commands[0].insert(commands[0].end(), {number, member});
    commands[1].push_back(i % 3 == 0 ? "often" : member);
    commands[2].push_back(member);
    commands[3].insert(commands[3].end(), {std::to_string(i % 1000), member});
    commands.push_back({"XADD", "stream", fmt::format("{}-1", i), "f", member});
    if (i % 10 == 0) commands.push_back({"SET", "key" + number, member, "EX", "1000"});
  }
  commands.push_back(words("XGROUP CREATE stream group 0"));
  commands.push_back(words("XREADGROUP GROUP group me STREAMS stream >"));
  return commands;
}

std::vector<Words> large_removals(int count) {
  std::vector<Words> commands;
  const auto with_each = [&](const std::string& line, const std::string& before,
                             const char* after) {
    commands.push_back(words(line));
    for (int i = 0; i < count; i += 10)
      commands.back().push_back(fmt::format("{}{}{}", before, i, after));
  };
  with_each("HDEL hash", "", "");
  with_each("XACK stream group", "", "-1");
  with_each("XDEL stream", "", "-1");
  with_each("DEL", "key", "");
  for (const char* line :
       {"SPOP set 700", "LPOP list 300", "RPOP list 300", "LREM list -200 often",
        "LTRIM list 150 -150", "ZPOPMIN zset 300", "ZPOPMAX zset 300",
        "ZREMRANGEBYSCORE zset 400 500", "ZREMRANGEBYRANK zset 100 600", "XTRIM stream MAXLEN 1500",
        "XTRIM stream MAXLEN 900 DELREF", "XGROUP DELCONSUMER stream group me",
        "XGROUP DESTROY stream group", "DELALL *"}) {
    commands.push_back(words(line));
  }
  return commands;
}

TEST_P(Space, RefusesNoRemovalFromLargeCollections) {
  for (const Words& command : large_collections(3000)) run.run(command);
  room(0);
  for (int i = 0; i < 300; ++i) {
    for (const std::string& line :
         {std::string("LPOP list"), std::string("RPOP list"), std::string("LTRIM list 1 -1"),
          std::string("ZPOPMIN zset"), fmt::format("XDEL stream {}-1", i * 7),
          fmt::format("XTRIM stream MINID {}", i)}) {
      ASSERT_THAT(run(line), Not(StartsWith("(error)"))) << line;
    }
  }
  for (const Words& command : large_removals(3000)) {
    EXPECT_THAT(run.run(command), Not(StartsWith("(error)"))) << command[0];
  }
}

// After the cut, a handler finds none of the rows that it has just seen.
TEST(Meter, ALargeRemovalMayBeCutAnywhere) {
  TestStore store(StoreKind::kMemory);
  std::vector<Words> commands = large_removals(3000);
  int refused = 0;
  {
    CommandRunner run(store.get());
    for (const Words& command : large_collections(3000)) run.run(command);
  }
  for (uint64_t bytes = 1000; bytes < 100'000; bytes += bytes / 4) {
    CommandRunner run(store.get(),
                      {.changed_bytes_min = 0, .largest_rows = 0, .bytes_before_cut = bytes});
    leave_room(store.get(), run, 0);
    for (const Words& command : commands) {
      SCOPED_TRACE(fmt::format("{} after {} bytes", command[0], bytes));
      refused += run.run(command).starts_with("(error) NOSPACE") ? 1 : 0;
    }
  }
  EXPECT_EQ(refused, 21 * commands.size());
}

TEST(Meter, RandomWritesMayBeCutAnywhere) {
  TestStore store(StoreKind::kMemory);
  int refused = 0;
  for (const Words& command : random_commands(5, 3000)) {
    if (!is_write(*test_table().find_name(shown_key(command[0])))) continue;
    for (const uint64_t bytes : {0, 50, 100, 150, 250, 400, 1000}) {
      CommandRunner run(store.get(),
                        {.changed_bytes_min = 0, .largest_rows = 0, .bytes_before_cut = bytes});
      run.keep_history(1 << 20);
      leave_room(store.get(), run, 0);
      refused += run.run(command).starts_with("(error) NOSPACE") ? 1 : 0;
    }
    CommandRunner run(store.get());
    leave_room(store.get(), run, 1 << 28);
    run.run(command);
  }
  EXPECT_GT(refused, 1000);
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

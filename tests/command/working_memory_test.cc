// Writes that cannot hold what they read. tests/cluster/largest measures their memory.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <set>

#include "base/bytes.h"
#include "command/executable.h"
#include "command_fixture.h"
#include "rdb/codec.h"
#include "rdb/crc64.h"

namespace kvorum::command::testing {
namespace {

// Two members, one of which has next to no memory for sorting.
class LittleMemory : public CommandTest {
 protected:
  LittleMemory() {
    run.sort_bytes = 2000;
    run.work_limits.bulk_rows_max = roomy.work_limits.bulk_rows_max = 0;
  }

  std::string both(const Words& command) {
    std::string reply = run.run(command);
    EXPECT_TRUE(reply == roomy.run(command)) << command[0] << ": " << reply.substr(0, 200);
    return reply;
  }
  // Also as a script, which must pay the same.
  std::string same(const Words& command) {
    const std::string reply = both(command);
    Words script{"EVAL", "return redis.pcall(unpack(ARGV))", "0"};
    script.insert(script.end(), command.begin(), command.end());
    both(script);
    EXPECT_EQ(run.script_steps, roomy.script_steps) << command[0];
    EXPECT_TRUE(run.contents() == roomy.contents()) << command[0];
    return reply.substr(0, 200);
  }
  std::string same(std::string_view line) { return same(words(line)); }

  TestStore roomy_store_{StoreKind::kMemory};
  CommandRunner roomy{roomy_store_.get()};
};
KVORUM_COMMAND_TESTS(LittleMemory);

TEST_P(LittleMemory, SortStoresTheSameList) {
  Words list = words("RPUSH l");
  Words weights = words("MSET");
  for (int i = 0; i < 300; ++i) {
    list.push_back(std::to_string(i * 7 % 200));
    if (i % 5 > 0)
      weights.insert(weights.end(), {fmt::format("w{}", i), std::to_string(i * 3 % 40)});
  }
  both(list);
  both(weights);
  for (const uint64_t rows_max : {0U, 5000U}) {
    run.work_limits.bulk_rows_max = roomy.work_limits.bulk_rows_max = rows_max;
    EXPECT_EQ(same("SORT l STORE d"), "300");
    EXPECT_EQ(same("SORT l BY w* DESC GET # GET w* STORE d"), "600");
    EXPECT_EQ(same("SORT l BY w* ALPHA LIMIT 150 100 STORE d"), "100");
    EXPECT_EQ(same("SORT l BY nosort DESC LIMIT 5 280 GET w* STORE d"), "280");
    EXPECT_EQ(same("SORT l ALPHA DESC STORE l"), "300");
  }
  EXPECT_EQ(same("SORT l BY w* GET w* STORE w1"), "300");
}

TEST_P(LittleMemory, LongWeightsAreComparedToTheirEnd) {
  const std::string common(5000, 'x');
  both({"MSET", "w1", common + "b", "w2", common, "w3", common + "a", "w4", common, "w6", ""});
  both(words("RPUSH l 1 4 6 3 2 5 1"));
  EXPECT_EQ(same("SORT l BY w* ALPHA STORE d"), "7");
  EXPECT_EQ(run("LRANGE d 0 -1"), R"(["5", "6", "4", "2", "3", "1", "1"])");
  EXPECT_EQ(run("SORT l BY w* ALPHA DESC"), R"(["1", "1", "3", "4", "2", "6", "5"])");
}

TEST_P(LittleMemory, SetsAreMergedAndPlacesAreSearched) {
  Words places = words("GEOADD a");
  Words others = words("SADD b");
  for (int i = 0; i < 700; ++i) {
    places.insert(places.end(),
                  {fmt::format("10.{:03}", i * 7 % 500), "50", fmt::format("m{}", i)});
    others.push_back(fmt::format("m{}", 2 * i));
  }
  both(places);
  both(others);
  both(words("ZADD small 1 m0 2 other"));
  EXPECT_EQ(same("ZUNIONSTORE d 5 a b small b none WEIGHTS 0 1 10 100 1"), "1051");
  expect_replies(run, {{"ZSCORE d m0", R"("111")"}, {"ZSCORE d m1398", R"("101")"}});
  EXPECT_EQ(same("GEOSEARCHSTORE d a FROMLONLAT 10 50 BYRADIUS 99 km COUNT 301 STOREDIST"), "301");
  EXPECT_EQ(same("GEORADIUS a 10 50 99 km COUNT 2 DESC STORE d"), "2");
  EXPECT_EQ(run("ZRANGE d 0 -1"), R"(["m214", "m357"])");
}

TEST_P(LittleMemory, APayloadIsRestoredInParts) {
  rdb::List list;
  rdb::Set set;
  rdb::Hash hash;
  rdb::SortedSet sorted;
  rdb::Stream stream;
  for (uint64_t i = 1; i <= 200; ++i) {
    const std::string name = fmt::format("{:25000}", i);
    list.elements.push_back(name);
    set.members.push_back(name);
    hash.fields.push_back({name, "v", i % 2 * (run.now + i * 1000)});
    sorted.members.push_back({static_cast<double>(i), name});
    stream.entries.push_back({{i, 0}, {{"f", name}}});
  }
  stream.last_id = {200, 0};
  stream.entries_added = 200;
  stream.groups.push_back({"g", {5, 0}, 5, {}});
  run.sort_bytes = 2 << 20;
  for (const rdb::Value& value : std::vector<rdb::Value>{list, set, hash, sorted, stream}) {
    EXPECT_EQ(same({"RESTORE", "k", "0", rdb::encode(value), "REPLACE"}), "OK");
  }
  set.members.push_back(set.members.front());
  hash.fields.push_back(hash.fields.front());
  sorted.members.push_back(sorted.members.front());
  stream.entries[150].id = {1, 0};
  for (const rdb::Value& value : std::vector<rdb::Value>{set, hash, sorted, stream}) {
    EXPECT_EQ(same({"RESTORE", "k", "0", rdb::encode(value), "REPLACE"}),
              "(error) ERR Bad data format");
  }
}

// The nodes alone fill a part.
TEST_P(LittleMemory, EmptyNodesMakeNoList) {
  using namespace std::string_view_literals;
  const auto restore = [this](std::string_view before, std::string_view after) {
    constexpr uint32_t kEmptyNodes = 120'000;
    std::string payload = "\x12\x80";
    ByteWriter writer(payload);
    writer.u32_be(kEmptyNodes + (before.empty() ? 0 : 1) + (after.empty() ? 0 : 1));
    writer.raw(before);
    for (uint32_t i = 0; i < kEmptyNodes; ++i) writer.raw("\x02\x07\x07\0\0\0\0\0\xff"sv);
    writer.raw(after);
    writer.raw("\x0a\0"sv);
    writer.u64_le(rdb::crc64(payload));
    return both({"RESTORE", "k", "0", payload, "REPLACE"});
  };
  EXPECT_EQ(restore("", ""), "(error) ERR Bad data format");
  EXPECT_EQ(run("EXISTS k"), "0");
  EXPECT_EQ(restore("\x01\x01x", ""), "OK");
  EXPECT_EQ(run("LRANGE k 0 -1"), R"(["x"])");
  EXPECT_EQ(restore("\x01\x01x", "\x01\x01y"), "OK");
  EXPECT_EQ(run("LRANGE k 0 -1"), R"(["x", "y"])");
}

TEST_P(LittleMemory, AnExpiredDestinationCostsTheSameWithAndWithoutALimit) {
  roomy.work_limits.bulk_rows_max = 5000;
  both(words("RPUSH l 1 2"));
  both({"HSET", "w1", "f", std::string(60, 'x'), "g", std::string(60, 'x')});
  both(words("PEXPIRE w1 5"));
  roomy.now = run.now += 10;
  EXPECT_EQ(both({"EVAL", "return redis.call('SORT', 'l', 'GET', 'w*->f', 'STORE', 'w1')", "0"}),
            "2");
  EXPECT_EQ(run.script_steps, roomy.script_steps);
}

// Both limits are beyond the members that a stored union remembers.
TEST_P(LittleMemory, AUnionIsOnlyPaidForUntilItIsRefused) {
  Words script{"EVAL", "return redis.pcall('SUNIONSTORE', 'd', unpack(ARGV))", "0"};
  for (int set = 0; set < 560; ++set) {
    Words add{"SADD", script.emplace_back(fmt::format("s{}", set))};
    for (int i = 0; i < 128; ++i) add.push_back(fmt::format("{:30}{:30}", set, i));
    ASSERT_EQ(run.run(add), "128");
  }
  const auto steps_with = [&](uint64_t rows_max) {
    run.work_limits.bulk_rows_max = rows_max;
    EXPECT_THAT(run.run(script), ::testing::HasSubstr("storage.max_bulk_rows"));
    return run.script_steps;
  };
  EXPECT_LT(steps_with(69'000), steps_with(71'000));
}

// More than a portion of elements.
class LongElements : public CommandTest {
 protected:
  LongElements() { run.work_limits.bulk_rows_max = 0; }

  static std::string element(int number, size_t bytes) {
    return fmt::format("{:05}", number) + std::string(bytes, 'x');
  }
  void fill(std::string_view command, int count, size_t bytes) {
    Words all{std::string(command), "k"};
    for (int i = 0; i < count; ++i) {
      if (command == "ZADD") all.push_back(std::to_string(i));
      all.push_back(element(i, bytes));
    }
    ASSERT_EQ(run.run(all), std::to_string(count));
  }
  // The numbers of the elements in a reply.
  std::vector<int> numbers_in(std::string_view line) {
    const std::string reply = run.raw(words(line));
    std::vector<int> numbers;
    for (size_t at = reply.find('x'); at != std::string::npos;
         at = reply.find('x', reply.find('\r', at))) {
      numbers.push_back(std::stoi(reply.substr(at - 5, 5)));
    }
    return numbers;
  }
};
KVORUM_COMMAND_TESTS(LongElements);

TEST_P(LongElements, LeaveASortedSetInOrder) {
  fill("ZADD", 400, 60'000);
  const std::vector<int> lowest = numbers_in("ZPOPMIN k 150");
  ASSERT_EQ(lowest.size(), 150);
  EXPECT_TRUE(std::ranges::is_sorted(lowest) && lowest.back() == 149);
  const std::vector<int> highest = numbers_in("ZPOPMAX k 25");
  ASSERT_EQ(highest.size(), 25);
  EXPECT_TRUE(highest.front() == 399 && highest.back() == 375);
  EXPECT_EQ(run("ZREMRANGEBYRANK k 70 219"), "150");
  EXPECT_THAT(numbers_in("ZRANGE k 69 70"), ::testing::ElementsAre(219, 370));
  EXPECT_EQ(run.run({"ZRANK", "k", element(374, 60'000)}), "74");
  EXPECT_EQ(run.run({"ZSCORE", "k", element(375, 60'000)}), "(nil)");
}

TEST_P(LongElements, LeaveASetAsTheyAreReturned) {
  constexpr int kShort = 400;
  constexpr int kLong = 60;
  fill("SADD", kLong, 100'000);
  std::multiset<int> seen;
  for (const std::string_view line : {"SPOP k 30", "SMEMBERS k"}) {
    for (const int number : numbers_in(line)) seen.insert(number);
  }
  EXPECT_EQ(seen.size(), kLong);
  EXPECT_EQ(std::set(seen.begin(), seen.end()).size(), kLong);

  // So few of many are drawn.
  run("DEL k");
  fill("SADD", kShort, 120'000);
  const std::vector<int> popped = numbers_in("SPOP k 11");
  EXPECT_EQ(std::set(popped.begin(), popped.end()).size(), 11);
  for (const int number : popped) {
    EXPECT_EQ(run.run({"SISMEMBER", "k", element(number, 120'000)}), "0");
  }
  EXPECT_EQ(run("SCARD k"), "389");
}

TEST_P(LongElements, NameKeysFieldsAndConsumers) {
  for (int i = 0; i < 40; ++i) {
    const std::string name = element(i, 60'000);
    run.run({"SET", "all" + name, "v"});
    run.run({"SET", "due" + name, "v", "PX", "5"});
    run.run({"HSETEX", "h", "PX", "5", "FIELDS", "1", name, "v"});
  }
  EXPECT_EQ(run("DELALL all*"), "40");
  run.now += 10;
  run.expire_due(100);
  EXPECT_EQ(run("DBSIZE"), "0");

  const std::string name = element(7, 500);
  run("XADD s 1-0 f v");
  run("XADD s 2-0 f v");
  run("XGROUP CREATE s idle $");
  run.run({"XGROUP", "CREATE", "s", name, "0"});
  run.run({"XREADGROUP", "GROUP", name, name, "STREAMS", "s", ">"});
  EXPECT_EQ(run("XDELEX s DELREF IDS 1 1-0"), "[1]");
  EXPECT_EQ(run.run({"XPENDING", "s", name}),
            fmt::format(R"([1, "2-0", "2-0", [["{}", "1"]]])", name));
}

TEST_P(LittleMemory, AWriteThatLacksMemoryIsRepeatedWithTheSameResult) {
  BatchBuilder budget;
  budget.add_space_budget(512 << 20, 0);
  const std::string entry = budget.take();
  run.apply(entry);
  roomy.apply(entry);
  Words hash = words("HSET hash");
  for (int i = 0; i < 300; ++i)
    hash.insert(hash.end(), {std::to_string(i), std::string(9000, 'v')});
  const char* const copies = "for i = 1, 3 do redis.pcall('COPY', 'hash', i) end return 1";
  for (const Words& write : {hash, words("COPY hash copy"), Words{"EVAL", copies, "0"}}) {
    run.ask_for_memory([asked = 0]() mutable { return ++asked != 2; });
    run.retries = 0;
    EXPECT_THAT(both(write), ::testing::AnyOf("1", "300"));
    EXPECT_EQ(run.retries, 1U) << write[0];
    EXPECT_TRUE(run.contents() == roomy.contents()) << write[0];
  }
}

// A writer that counts strings only gets their bytes from a handler that has built them aside.
TEST_P(LittleMemory, RepliesOfUnknownLengthAreNotBuiltAside) {
  const std::string text(5000, 'x');
  run.run({"SET", text, text});
  run.run({"SADD", "set", text});
  run.run({"HSET", "hash", "field", text});
  run.run({"ZADD", "zset", "1", text});
  run.run({"XADD", "stream", "1-0", "field", text});
  const auto reader = store_.get().new_reader();
  for (const std::string_view line :
       {"KEYS *", "FETCHALL *", "SUNION set none", "SSCAN set 0", "HSCAN hash 0", "ZSCAN zset 0",
        "ZRANGE zset 0 -1", "ZRANDMEMBER zset 1", "XRANGE stream - +", "XREAD STREAMS stream 0"}) {
    const Words call = words(line);
    const std::vector<std::string_view> args(call.begin(), call.end());
    std::string out;
    resp::ReplyWriter reply(out, resp::Protocol::kResp2);
    reply.count_strings();
    Keyspace keys(reader->begin(), run.now, 1);
    run_read(read_of(*test_table().find(args)), keys, args, reply);
    reader->end();
    EXPECT_GT(reply.counted_bytes(), text.size()) << line;
    EXPECT_LT(out.size(), text.size()) << line;
  }
}

}  // namespace
}  // namespace kvorum::command::testing

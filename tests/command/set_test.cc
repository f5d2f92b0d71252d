// Sets, small and large: single commands, events, and random commands compared with std::set.
#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "base/feature_level.h"
#include "command_fixture.h"
#include "tests/base/sanitized.h"

namespace kvorum::command::testing {
namespace {

using Members = std::set<std::string>;

constexpr std::string_view kWrongTypeReply =
    "(error) WRONGTYPE Operation against a key holding the wrong kind of value";

class SetCommands : public CommandTest {
 protected:
  // The members in a reply.
  Members members(std::string_view line) {
    Members found;
    std::string reply = run(line);
    EXPECT_TRUE(reply.starts_with('[')) << line << ": " << reply;
    std::erase_if(reply, [](char c) { return c == '[' || c == ']' || c == ',' || c == '"'; });
    for (const std::string& word : words(reply)) {
      EXPECT_TRUE(found.insert(word).second) << line << " gives " << word << " twice";
    }
    return found;
  }
  void add(const std::string& key, const Members& members) {
    Words command = {"SADD", key};
    command.insert(command.end(), members.begin(), members.end());
    EXPECT_EQ(run.run(command), std::to_string(members.size()));
  }
  static Members numbers(int begin, int end, int step = 1) {
    Members list;
    for (int i = begin; i < end; i += step) list.insert(std::to_string(i));
    return list;
  }
  // Whether the store has rows of elements, after removing what is no longer needed.
  bool has_rows() {
    for (int i = 0; i < 10; ++i) run.expire_due(1000);
    return run.contents().find("elements:\n") == std::string::npos;
  }
};
KVORUM_COMMAND_TESTS(SetCommands);

class SetsAtTheLimit : public SetCommands {};
KVORUM_COSTLY_COMMAND_TESTS(SetsAtTheLimit);

TEST_P(SetCommands, AddAndRemoveMembers) {
  expect_replies(run, {{"SADD s b a b", "2"},
                       {"SADD s a c", "1"},
                       {"SMEMBERS s", "[\"b\", \"a\", \"c\"]"},
                       {"SCARD s", "3"},
                       {"SISMEMBER s a", "1"},
                       {"SISMEMBER s x", "0"},
                       {"SMISMEMBER s a x c", "[1, 0, 1]"},
                       {"TYPE s", "set"},
                       {"SREM s x", "0"},
                       {"SREM s a b a", "2"},
                       {"SREM s c", "1"},
                       {"EXISTS s", "0"}});
}

TEST_P(SetCommands, AMissingSetIsEmpty) {
  expect_replies(run, {{"SREM s a", "0"},
                       {"SISMEMBER s a", "0"},
                       {"SMISMEMBER s a b", "[0, 0]"},
                       {"SCARD s", "0"},
                       {"SMEMBERS s", "[]"},
                       {"SPOP s", "(nil)"},
                       {"SPOP s 3", "[]"},
                       {"SRANDMEMBER s", "(nil)"},
                       {"SRANDMEMBER s 3", "[]"},
                       {"SRANDMEMBER s -3", "[]"},
                       {"SRANDMEMBER s -9223372036854775807", "[]"},
                       {"SMOVE s t a", "0"},
                       {"SSCAN s 0 FOO", "[\"0\", []]"}});
}

TEST_P(SetCommands, RefuseOtherTypes) {
  run("SET k v");
  run("SADD s a");
  for (const char* line : {"SADD k a",
                           "SREM k a",
                           "SISMEMBER k a",
                           "SMISMEMBER k a",
                           "SCARD k",
                           "SMEMBERS k",
                           "SPOP k",
                           "SPOP k 0",
                           "SRANDMEMBER k",
                           "SRANDMEMBER k 0",
                           "SMOVE k s a",
                           "SMOVE s k a",
                           "SSCAN k 0",
                           "SINTER none k",
                           "SUNION s k",
                           "SDIFF none k",
                           "SINTERCARD 2 none k",
                           "SINTERSTORE d none k",
                           "SUNIONSTORE d s k",
                           "SDIFFSTORE d none k"}) {
    EXPECT_EQ(run(line), kWrongTypeReply) << line;
  }
  expect_replies(run, {{"GET s", kWrongTypeReply}, {"SCARD s", "1"}, {"EXISTS d", "0"}});
}

TEST_P(SetCommands, RefuseArgumentsInRedisWords) {
  constexpr std::string_view kSyntax = "(error) ERR syntax error";
  constexpr std::string_view kNegative = "(error) ERR value is out of range, must be positive";
  constexpr std::string_view kNoKeys = "(error) ERR numkeys should be greater than 0";
  constexpr std::string_view kLimit = "(error) ERR LIMIT can't be negative";
  constexpr std::string_view kNotInteger = "(error) ERR value is not an integer or out of range";
  expect_replies(
      run,
      {{"SADD s a b", "2"},
       {"SADD s", "(error) ERR wrong number of arguments for 'sadd' command"},
       {"SPOP s x", kNegative},
       {"SPOP s -1", kNegative},
       {"SPOP s 1 2", kSyntax},
       {"SRANDMEMBER s x", kNotInteger},
       {"SRANDMEMBER s 1 2", kSyntax},
       {"SRANDMEMBER s -9223372036854775808",
        "(error) ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807"},
       {"SRANDMEMBER s -100000001",
        "(error) ERR value is out of range, value must between -100000000 and 9223372036854775807"},
       {"SINTERCARD 0 s", kNoKeys},
       {"SINTERCARD x s", kNoKeys},
       {"SINTERCARD 2 s", "(error) ERR Number of keys can't be greater than number of args"},
       {"SINTERCARD 1 s LIMIT", kSyntax},
       {"SINTERCARD 1 s FOO 1", kSyntax},
       {"SINTERCARD 1 s LIMIT -1", kLimit},
       {"SINTERCARD 1 s LIMIT x", kLimit},
       {"SSCAN s x", "(error) ERR invalid cursor"},
       {"SSCAN s 0 NOVALUES", kSyntax},
       {"SSCAN s 0 COUNT 0", kSyntax},
       {"SCARD s", "2"}});
}

TEST_P(SetCommands, AnswerWithSetsInResp3) {
  run("SADD s a");
  run.protocol = resp::Protocol::kResp3;
  expect_replies(run, {{"SMEMBERS s", "set[\"a\"]"},
                       {"SINTER s s", "set[\"a\"]"},
                       {"SUNION s none", "set[\"a\"]"},
                       {"SDIFF s s", "set[]"},
                       {"SRANDMEMBER s 5", "[\"a\"]"},
                       {"SMISMEMBER s a", "[1]"},
                       {"SPOP s 0", "set[]"},
                       {"SPOP s 2", "set[\"a\"]"}});
}

TEST_P(SetCommands, MoveAMember) {
  expect_replies(run, {{"SADD s a b", "2"},
                       {"SMOVE s t x", "0"},
                       {"SMOVE s s a", "1"},
                       {"SMOVE s s x", "0"},
                       {"SMOVE s t a", "1"}});
  EXPECT_EQ(run.events(), std::vector<std::string>({"srem 2-0 s=a", "sadd 2-1 t=a"}));
  expect_replies(run, {{"SADD t b", "1"}, {"SMOVE s t b", "1"}});
  EXPECT_EQ(run.events(), std::vector<std::string>({"srem 4-0 s=b", "del 4-1 s"}));
  EXPECT_EQ(members("SMEMBERS t"), Members({"a", "b"}));
}

TEST_P(SetCommands, EachChangedMemberIsAnEvent) {
  run.run({"SADD", "s", "a", "two words", "a"});
  EXPECT_EQ(run.events(), std::vector<std::string>({"sadd 1-0 s=a", "sadd 1-1 s=two words"}));
  EXPECT_EQ(run.event_batch()[0].kind->notify, NotifyClass::kSet);
  EXPECT_EQ(run.event_batch()[1].kind->notify, NotifyClass::kNone);
  run("SREM s a x");
  EXPECT_EQ(run.events(), std::vector<std::string>({"srem 2-0 s=a"}));
  run("SPOP s");
  EXPECT_EQ(run.events(), std::vector<std::string>({"spop 3-0 s=two words", "del 3-1 s"}));
  run("SADD s a");
  run("SADD s a");
  EXPECT_TRUE(run.events().empty());
}

TEST_P(SetCommands, StoringASetIsOneEvent) {
  run("SADD s a b");
  run("SADD t b c");
  run("SET d x PX 10000");
  expect_replies(run, {{"SUNIONSTORE d s t", "3"}, {"PTTL d", "-1"}});
  run("SINTERSTORE d s t");
  EXPECT_EQ(run.events(), std::vector<std::string>({"sinterstore 5-0 d"}));
  EXPECT_EQ(members("SMEMBERS d"), Members({"b"}));
  run("SDIFFSTORE d s t");
  EXPECT_EQ(run.events(), std::vector<std::string>({"sdiffstore 6-0 d"}));
  EXPECT_EQ(run("SDIFFSTORE d s s"), "0");
  EXPECT_EQ(run.events(), std::vector<std::string>({"del 7-0 d"}));
  EXPECT_EQ(run("SINTERSTORE d s none"), "0");
  EXPECT_TRUE(run.events().empty());
}

TEST_P(SetCommands, ALargeSetHasRowsOfItsOwn) {
  add("s", numbers(0, 1000));
  EXPECT_TRUE(has_rows());
  expect_replies(run, {{"SADD s 5 1000", "1"},
                       {"SREM s 0 x", "1"},
                       {"SISMEMBER s 999", "1"},
                       {"SMISMEMBER s 0 5 1000", "[0, 1, 1]"},
                       {"SCARD s", "1000"},
                       {"RENAME s t", "OK"}});
  EXPECT_EQ(members("SMEMBERS t"), numbers(1, 1001));
  EXPECT_EQ(run("SUNIONSTORE t small"), "0");
  EXPECT_FALSE(has_rows());
}

TEST_P(SetCommands, TheDestinationMayBeASource) {
  add("s", numbers(0, 500));
  add("t", numbers(400, 420));
  EXPECT_EQ(run("SDIFFSTORE s s t"), "480");
  EXPECT_EQ(run("SUNIONSTORE t s t"), "500");
  EXPECT_EQ(members("SMEMBERS t"), numbers(0, 500));
  EXPECT_EQ(run("SINTERSTORE s t s"), "480");
  EXPECT_EQ(run("SDIFFSTORE s t s"), "20");
  EXPECT_EQ(members("SMEMBERS s"), numbers(400, 420));
  run("DEL t");
  EXPECT_FALSE(has_rows());
}

// Every operation on small and large sets, with one and several of them.
TEST_P(SetCommands, AlgebraIsThatOfStandardAlgorithms) {
  const std::map<std::string, Members> sets = {
      {"none", {}},
      {"few", {"3", "500", "x"}},
      {"small", numbers(0, 120, 4)},
      {"even", numbers(0, 600, 2)},
      {"large", numbers(300, 900)},
  };
  for (const auto& [key, members] : sets) {
    if (!members.empty()) add(key, members);
  }
  const auto check = [&](const std::vector<std::string>& keys) {
    Members inter = sets.at(keys[0]);
    Members all = inter;
    Members diff = inter;
    std::string names = keys[0];
    for (const std::string& key : std::span(keys).subspan(1)) {
      const Members& other = sets.at(key);
      std::erase_if(inter, [&](const std::string& member) { return !other.contains(member); });
      std::erase_if(diff, [&](const std::string& member) { return other.contains(member); });
      all.insert(other.begin(), other.end());
      names += " " + key;
    }
    EXPECT_EQ(members("SINTER " + names), inter) << names;
    EXPECT_EQ(members("SUNION " + names), all) << names;
    EXPECT_EQ(members("SDIFF " + names), diff) << names;
    const std::string counted = fmt::format("SINTERCARD {} {}", keys.size(), names);
    EXPECT_EQ(run(counted), std::to_string(inter.size())) << names;
    EXPECT_EQ(run(counted + " LIMIT 0"), std::to_string(inter.size())) << names;
    EXPECT_EQ(run(counted + " limit 7"), std::to_string(std::min<size_t>(7, inter.size())));
    for (const auto& [command, result] :
         {std::pair("SINTERSTORE", inter), std::pair("SUNIONSTORE", all),
          std::pair("SDIFFSTORE", diff)}) {
      EXPECT_EQ(run(fmt::format("{} to {}", command, names)), std::to_string(result.size()));
      EXPECT_EQ(members("SMEMBERS to"), result) << command << " " << names;
    }
  };
  for (const auto& [a, one] : sets) {
    check({a});
    for (const auto& [b, other] : sets) {
      check({a, b});
      if (full_size() || a <= b) check({a, b, "large", b, "even"});
    }
  }
}

TEST_P(SetCommands, PopDifferentMembers) {
  for (const int size : {10, 600}) {
    const Members all = numbers(0, size);
    add("s", all);
    Members left = all;
    for (const int count : {0, 1, 3, size / 2, 2, size}) {
      const Members popped = members(fmt::format("SPOP s {}", count));
      EXPECT_EQ(popped.size(), std::min<size_t>(static_cast<size_t>(count), left.size()));
      for (const std::string& member : popped) EXPECT_EQ(left.erase(member), 1U) << member;
      EXPECT_EQ(run("SCARD s"), std::to_string(left.size()));
    }
    EXPECT_EQ(run("EXISTS s"), "0");
    EXPECT_FALSE(has_rows());
  }
}

TEST_P(SetCommands, RandomMembersAreMembers) {
  for (const int size : {10, 600}) {
    const Members all = numbers(0, size);
    add("s", all);
    Members seen;
    for (const int count : {0, 1, 3, size / 2, size, 2 * size}) {
      ++run.random;
      const Members some = members(fmt::format("SRANDMEMBER s {}", count));
      EXPECT_EQ(some.size(), static_cast<size_t>(std::min(count, size)));
      EXPECT_TRUE(std::ranges::includes(all, some));
    }
    for (int i = 0; i < 30; ++i) {
      ++run.random;
      seen.insert(run("SRANDMEMBER s"));
    }
    EXPECT_GT(seen.size(), 5U);
    const Words drawn = words(run(fmt::format("SRANDMEMBER s -{}", 3 * size)));
    EXPECT_EQ(drawn.size(), static_cast<size_t>(3 * size));
    EXPECT_GT(std::set(drawn.begin(), drawn.end()).size(), static_cast<size_t>(size) / 2);
    run("DEL s");
  }
}

// Few of many members are drawn one by one, and more of them in runs.
TEST_P(SetCommands, SamplesOfAVeryLargeSetAreAsLargeAsWanted) {
  const Members all = numbers(0, 20'000);
  add("s", all);
  for (const int count : {5, 1000, 5000}) {
    const Members some = members(fmt::format("SRANDMEMBER s {}", count));
    EXPECT_EQ(some.size(), static_cast<size_t>(count));
    EXPECT_TRUE(std::ranges::includes(all, some));
  }
  EXPECT_EQ(members("SPOP s 5000").size(), 5000U);
  EXPECT_EQ(run("SCARD s"), "15000");
}

TEST_P(SetCommands, ScanFindsEveryMemberOnce) {
  add("small", numbers(0, 100));
  EXPECT_TRUE(run("SSCAN small 0 COUNT 1").starts_with("[\"0\", [")) << "all at once";
  EXPECT_EQ(run("SSCAN small 0 MATCH *77"), "[\"0\", [\"77\"]]");
  add("large", numbers(0, 2000));
  Members found;
  int pages = 0;
  std::string cursor = "0";
  do {
    Words page = words(run(fmt::format("SSCAN large {} COUNT 100", cursor)));
    for (std::string& word : page) {
      std::erase_if(word,
                    [](char c) { return std::string_view("[],\"").find(c) != std::string::npos; });
    }
    cursor = page[0];
    for (size_t i = 1; i < page.size(); ++i) EXPECT_TRUE(found.insert(page[i]).second) << page[i];
    ++pages;
  } while (cursor != "0");
  EXPECT_EQ(found, numbers(0, 2000));
  EXPECT_GE(pages, 15);
}

TEST_P(SetCommands, EncodingsAreThoseOfRedis) {
  const auto encoding = [&](const Members& members) {
    run("DEL s");
    add("s", members);
    return run("OBJECT ENCODING s");
  };
  EXPECT_EQ(encoding({"1", "-2"}), "\"intset\"");
  EXPECT_EQ(encoding(numbers(0, 512)), "\"intset\"");
  EXPECT_EQ(encoding(numbers(0, 513)), "\"hashtable\"");
  EXPECT_EQ(encoding({"1", "01"}), "\"listpack\"");
  EXPECT_EQ(encoding({"a", std::string(64, 'x')}), "\"listpack\"");
  EXPECT_EQ(encoding({"a", std::string(65, 'x')}), "\"hashtable\"");
  Members mixed = numbers(0, 127);
  mixed.insert("x");
  EXPECT_EQ(encoding(mixed), "\"listpack\"");
  mixed.insert("y");
  EXPECT_EQ(encoding(mixed), "\"hashtable\"");
}

// All writes wait for such a command on every node.
TEST_P(SetsAtTheLimit, RefuseToChangeTooMuchAtOnce) {
  store_.set_feature_level(kAnySize.previous());
  constexpr std::string_view kTooMuch =
      "(error) ERR all other writes would wait too long for this one, so nothing was done: it may "
      "read 524288 elements, and change 131072 elements or 33554432 bytes. Change less at once, or "
      "read the elements (SUNION, SSCAN, ZRANGE, ...) and write them in portions, or raise "
      "storage.max_bulk_rows";
  for (const char* member : {"a", "b", "c", "d", "e"}) {
    run.run({"SADD", "long", std::string(7 << 20, *member)});
  }
  expect_replies(run, {{"SUNIONSTORE d long", kTooMuch},
                       {"SPOP long 5", kTooMuch},
                       {"SCARD long", "5"},
                       {"EXISTS d", "0"}});
  EXPECT_TRUE(run.raw({"SPOP", "long", "4"}).starts_with("*4\r\n"));
  EXPECT_EQ(run("SCARD long"), "1");
  add("many", numbers(0, 300));
  Words diff = {"SDIFFSTORE", "d", "many"};
  for (int i = 0; i < 500; ++i) diff.push_back(fmt::format("none{}", i));
  EXPECT_EQ(run.run(diff), kTooMuch);
  diff.resize(400);
  EXPECT_EQ(run.run(diff), "300");
}

TEST_P(SetCommands, BehaveLikeStandardSets) {
  std::mt19937_64 random(1);
  std::map<std::string, Members> expected;
  const auto any_key = [&] { return fmt::format("k{}", random() % 3); };
  for (int i = 0; i < scaled(4000, 2000, 1000); ++i) {
    const std::string key = any_key();
    const std::string other = any_key();
    const std::string member = fmt::format("m{}", random() % 200);
    Members& set = expected[key];
    switch (random() % 8) {
      case 0:
        ASSERT_EQ(run.run({"SREM", key, member}), std::to_string(set.erase(member)));
        break;
      case 1: {
        const bool moved = set.contains(member);
        ASSERT_EQ(run.run({"SMOVE", key, other, member}), moved ? "1" : "0");
        if (!moved) break;
        set.erase(member);
        expected[other].insert(member);
        break;
      }
      case 2: {
        if (random() % 20 != 0) break;
        const size_t left = set.size() - std::min<size_t>(set.size(), 40);
        for (const std::string& popped : members("SPOP " + key + " 40")) set.erase(popped);
        ASSERT_EQ(set.size(), left);
        break;
      }
      default:
        ASSERT_EQ(run.run({"SADD", key, member}), set.insert(member).second ? "1" : "0");
    }
    ASSERT_EQ(run.run({"SCARD", key}), std::to_string(set.size()));
    ASSERT_EQ(run.run({"SISMEMBER", key, member}), set.contains(member) ? "1" : "0");
    if (i % 50 == 0) run.expire_due(64);
  }
  for (const auto& [key, set] : expected) EXPECT_EQ(members("SMEMBERS " + key), set);
}

}  // namespace
}  // namespace kvorum::command::testing

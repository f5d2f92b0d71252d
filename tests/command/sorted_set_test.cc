// Sorted sets, small and large.
#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "base/feature_level.h"
#include "command_fixture.h"
#include "resp/reply_parser.h"
#include "tests/base/sanitized.h"

namespace kvorum::command::testing {
namespace {

constexpr std::string_view kNoSortedSet =
    "(error) WRONGTYPE Operation against a key holding the wrong kind of value";

class SortedSetCommands : public CommandTest {
 protected:
  // Members m000, m001, … with the scores 0, 1, …
  void fill(const std::string& key, int count) {
    Words add = {"ZADD", key};
    for (int i = 0; i < count; ++i) {
      add.push_back(std::to_string(i));
      add.push_back(fmt::format("m{:03}", i));
    }
    EXPECT_EQ(run.run(add), std::to_string(count));
  }
  uint64_t element_rows() { return run.element_rows(); }
};
KVORUM_COMMAND_TESTS(SortedSetCommands);

class SortedSetsAtTheLimit : public SortedSetCommands {};
KVORUM_COSTLY_COMMAND_TESTS(SortedSetsAtTheLimit);

TEST_P(SortedSetCommands, AddMembersInTheOrderOfScores) {
  expect_replies(run, {{"ZADD z 2 b 1 c 1 a -inf d", "4"},
                       {"ZRANGE z 0 -1 WITHSCORES",
                        "[\"d\", \"-inf\", \"a\", \"1\", \"c\", \"1\", \"b\", \"2\"]"},
                       {"ZADD z 0.5 b 3 e", "1"},
                       {"ZADD z CH 0.5 b 4 e 5 f", "2"},
                       {"ZSCORE z b", "\"0.5\""},
                       {"ZSCORE z x", "(nil)"},
                       {"ZMSCORE z a x f", "[\"1\", (nil), \"5\"]"},
                       {"ZCARD z", "6"},
                       {"ZREM z a x c d", "3"},
                       {"ZREM z b e f", "3"},
                       {"EXISTS z", "0"},
                       {"ZMSCORE z a", "[(nil)]"},
                       {"SET s 1", "OK"},
                       {"ZADD s 1 a", kNoSortedSet},
                       {"ZSCORE s a", kNoSortedSet}});
}

TEST_P(SortedSetCommands, AddUnderConditions) {
  expect_replies(run, {{"ZADD z XX 1 a", "0"},
                       {"EXISTS z", "0"},
                       {"ZADD z NX 1 a", "1"},
                       {"ZADD z NX CH 2 a 2 b", "1"},
                       {"ZADD z XX CH 3 a 3 c", "1"},
                       {"ZADD z GT CH 2 a 9 b 1 d", "2"},
                       {"ZADD z LT CH 4 a 8 b", "1"},
                       {"ZMSCORE z a b c d", "[\"3\", \"8\", (nil), \"1\"]"},
                       {"ZADD z INCR 1.5 a", "\"4.5\""},
                       {"ZADD z NX INCR 1 a", "(nil)"},
                       {"ZADD z GT INCR -1 a", "(nil)"},
                       {"ZINCRBY z -4.5 a", "\"0\""},
                       {"ZINCRBY z inf a", "\"inf\""},
                       {"ZINCRBY z -inf a", "(error) ERR resulting score is not a number (NaN)"},
                       {"ZINCRBY z 1 new", "\"1\""}});
}

TEST_P(SortedSetCommands, RefuseToAddNonsense) {
  constexpr std::string_view kNotFloat = "(error) ERR value is not a valid float";
  constexpr std::string_view kSyntax = "(error) ERR syntax error";
  constexpr std::string_view kConflict =
      "(error) ERR GT, LT, and/or NX options at the same time are not compatible";
  expect_replies(
      run,
      {{"ZADD z NX XX 1 a", "(error) ERR XX and NX options at the same time are not compatible"},
       {"ZADD z NX GT 1 a", kConflict},
       {"ZADD z GT LT 1 a", kConflict},
       {"ZADD z INCR 1 a 2 b", "(error) ERR INCR option supports a single increment-element pair"},
       {"ZADD z 1 a 2", kSyntax},
       {"ZADD z NX CH", kSyntax},
       {"ZADD z 1 a x b", kNotFloat},
       {"ZADD z nan a", kNotFloat},
       {"ZADD z 1e999 a", kNotFloat},
       {"ZINCRBY z x a", kNotFloat},
       {"EXISTS z", "0"}});
}

TEST_P(SortedSetCommands, TakeNegativeZeroForZero) {
  expect_replies(run, {{"ZADD z -0 a 0 b", "2"},
                       {"ZADD z CH 0 a", "0"},
                       {"ZSCORE z a", "\"0\""},
                       {"ZRANGEBYSCORE z 0 0", "[\"a\", \"b\"]"},
                       {"ZRANGEBYSCORE z -0 -0", "[\"a\", \"b\"]"},
                       {"ZCOUNT z (0 1", "0"},
                       {"ZCOUNT z -1 (-0", "0"}});
}

TEST_P(SortedSetCommands, GiveRanks) {
  expect_replies(run,
                 {{"ZADD z 1 a 2 b 3 c", "3"},
                  {"ZRANK z b", "1"},
                  {"ZREVRANK z a", "2"},
                  {"ZRANK z c WITHSCORE", "[2, \"3\"]"},
                  {"ZRANK z x", "(nil)"},
                  {"ZRANK z x WITHSCORE", "(nil array)"},
                  {"ZRANK z a x", "(error) ERR syntax error"},
                  {"ZRANK z a x y", "(error) ERR wrong number of arguments for 'zrank' command"}});
}

TEST_P(SortedSetCommands, GiveRanges) {
  expect_replies(
      run,
      {{"ZADD z 1 a 2 b 3 c 4 d 5 e", "5"},
       {"ZRANGE z 1 2", "[\"b\", \"c\"]"},
       {"ZRANGE z -2 100", "[\"d\", \"e\"]"},
       {"ZRANGE z 3 1", "[]"},
       {"ZRANGE z 0 1 REV WITHSCORES", "[\"e\", \"5\", \"d\", \"4\"]"},
       {"ZREVRANGE z 3 -1", "[\"b\", \"a\"]"},
       {"ZRANGE z (1 3 BYSCORE", "[\"b\", \"c\"]"},
       {"ZRANGE z +inf (3 BYSCORE REV LIMIT 1 5", "[\"d\"]"},
       {"ZRANGEBYSCORE z -inf +inf LIMIT 1 2 WITHSCORES", "[\"b\", \"2\", \"c\", \"3\"]"},
       {"ZREVRANGEBYSCORE z 4 2", "[\"d\", \"c\", \"b\"]"},
       {"ZRANGEBYSCORE z 1 5 LIMIT -1 2", "[]"},
       {"ZRANGEBYSCORE z 1 5 LIMIT 3 -1", "[\"d\", \"e\"]"},
       {"ZCOUNT z (1 (5", "3"},
       {"ZCOUNT z 5 1", "0"},
       {"ZRANGE none 0 -1", "[]"},
       {"ZRANGE z 0 -1 LIMIT 0 1",
        "(error) ERR syntax error, LIMIT is only supported in combination with either BYSCORE or "
        "BYLEX"},
       {"ZRANGE z - + BYLEX WITHSCORES",
        "(error) ERR syntax error, WITHSCORES not supported in combination with BYLEX"},
       {"ZRANGE z a b BYSCORE", "(error) ERR min or max is not a float"},
       {"ZRANGE z a b", "(error) ERR value is not an integer or out of range"},
       {"ZREVRANGE z 0 1 BYSCORE", "(error) ERR syntax error"}});
}

TEST_P(SortedSetCommands, GiveRangesOfMembers) {
  expect_replies(run, {{"ZADD z 0 a 0 b 0 bb 0 c", "4"},
                       {"ZRANGEBYLEX z - +", "[\"a\", \"b\", \"bb\", \"c\"]"},
                       {"ZRANGEBYLEX z [b (c", "[\"b\", \"bb\"]"},
                       {"ZREVRANGEBYLEX z [bb (a", "[\"bb\", \"b\"]"},
                       {"ZRANGE z + [b BYLEX REV LIMIT 0 2", "[\"c\", \"bb\"]"},
                       {"ZRANGEBYLEX z + -", "[]"},
                       {"ZLEXCOUNT z (a +", "3"},
                       {"ZLEXCOUNT z a b", "(error) ERR min or max not valid string range item"},
                       {"ZREMRANGEBYLEX z [b [bb", "2"},
                       {"ZRANGE z 0 -1", "[\"a\", \"c\"]"}});
}

TEST_P(SortedSetCommands, RemoveRanges) {
  fill("z", 10);
  expect_replies(run,
                 {{"ZREMRANGEBYRANK z 0 1", "2"},
                  {"ZREMRANGEBYRANK z 100 200", "0"},
                  {"ZREMRANGEBYSCORE z (7 +inf", "2"},
                  {"ZRANGE z 0 -1", "[\"m002\", \"m003\", \"m004\", \"m005\", \"m006\", \"m007\"]"},
                  {"ZREMRANGEBYSCORE z x 1", "(error) ERR min or max is not a float"},
                  {"ZREMRANGEBYSCORE z 0 9", "6"},
                  {"EXISTS z", "0"}});
}

TEST_P(SortedSetCommands, PopElements) {
  fill("z", 6);
  expect_replies(run, {{"ZPOPMIN z", "[\"m000\", \"0\"]"},
                       {"ZPOPMAX z 2", "[\"m005\", \"5\", \"m004\", \"4\"]"},
                       {"ZPOPMIN z 0", "[]"},
                       {"ZPOPMIN none", "[]"},
                       {"ZPOPMIN z -1", "(error) ERR value is out of range, must be positive"},
                       {"ZPOPMIN z 1 2", "(error) ERR syntax error"},
                       {"ZMPOP 2 none z MIN", "[\"z\", [[\"m001\", \"1\"]]]"},
                       {"ZMPOP 1 z MAX COUNT 9", "[\"z\", [[\"m003\", \"3\"], [\"m002\", \"2\"]]]"},
                       {"ZMPOP 1 z MIN", "(nil array)"},
                       {"ZMPOP 0 z MIN", "(error) ERR numkeys should be greater than 0"},
                       {"ZMPOP 1 z MIN COUNT 0", "(error) ERR count should be greater than 0"},
                       {"ZMPOP 1 z MIN MAX", "(error) ERR syntax error"},
                       {"ZMPOP 2 z MIN", "(error) ERR syntax error"}});
  run.protocol = resp::Protocol::kResp3;
  fill("z", 2);
  expect_replies(run, {{"ZPOPMIN z", "[\"m000\", 0]"}, {"ZPOPMIN z 1", "[[\"m001\", 1]]"}});
}

TEST_P(SortedSetCommands, CombineSortedSetsAndSets) {
  run("ZADD a 1 x 2 y 3 z");
  run("ZADD b 10 y 20 z 30 w");
  run("SADD s y q");
  expect_replies(
      run,
      {{"ZUNION 2 a b WITHSCORES", "[\"x\", \"1\", \"y\", \"12\", \"z\", \"23\", \"w\", \"30\"]"},
       {"ZUNION 2 a s WEIGHTS 2 10 WITHSCORES AGGREGATE MAX",
        "[\"x\", \"2\", \"z\", \"6\", \"q\", \"10\", \"y\", \"10\"]"},
       {"ZINTER 2 a b WITHSCORES AGGREGATE MIN", "[\"y\", \"2\", \"z\", \"3\"]"},
       {"ZINTER 3 a b s WITHSCORES", "[\"y\", \"13\"]"},
       {"ZINTER 2 a none", "[]"},
       {"ZDIFF 2 a s WITHSCORES", "[\"x\", \"1\", \"z\", \"3\"]"},
       {"ZINTERCARD 2 a b", "2"},
       {"ZINTERCARD 2 a b LIMIT 1", "1"},
       {"ZINTERCARD 2 a b LIMIT -1", "(error) ERR LIMIT can't be negative"},
       {"ZUNION 0 a", "(error) ERR at least 1 input key is needed for 'zunion' command"},
       {"ZUNION 3 a b", "(error) ERR syntax error"},
       {"ZUNION 1 a WEIGHTS x", "(error) ERR weight value is not a float"},
       {"ZDIFF 1 a WEIGHTS 1", "(error) ERR syntax error"},
       {"ZUNIONSTORE a 2 a b", "4"},
       {"ZINTERSTORE c 2 a s WEIGHTS 1 0", "1"},
       {"ZRANGE c 0 -1 WITHSCORES", "[\"y\", \"12\"]"},
       {"ZDIFFSTORE c 2 b a", "0"},
       {"EXISTS c", "0"},
       {"ZRANGESTORE s a 0 (20 BYSCORE", "2"},
       {"ZRANGE s 0 -1", "[\"x\", \"y\"]"},
       {"ZRANGESTORE s none 0 1", "0"},
       {"EXISTS s", "0"}});
}

TEST_P(SortedSetCommands, SumsThatAreNoNumbersBecomeZero) {
  run("ZADD a inf x");
  run("ZADD b -inf x");
  expect_replies(run, {{"ZUNION 2 a b WITHSCORES", "[\"x\", \"0\"]"},
                       {"ZINTER 2 a b WEIGHTS 0 1 WITHSCORES", "[\"x\", \"-inf\"]"}});
}

TEST_P(SortedSetCommands, GiveRandomMembers) {
  fill("z", 5);
  expect_replies(run, {{"ZRANDMEMBER none", "(nil)"},
                       {"ZRANDMEMBER none 3", "[]"},
                       {"ZRANDMEMBER z 0", "[]"},
                       {"ZRANDMEMBER z 1 x", "(error) ERR syntax error"}});
  EXPECT_TRUE(run("ZRANDMEMBER z").starts_with("\"m00"));
  EXPECT_EQ(std::ranges::count(run("ZRANDMEMBER z 9"), 'm'), 5);
  EXPECT_EQ(std::ranges::count(run("ZRANDMEMBER z 2 WITHSCORES"), '"'), 8);
  EXPECT_EQ(std::ranges::count(run("ZRANDMEMBER z -9"), 'm'), 9);
}

TEST_P(SortedSetCommands, EachChangedElementIsAnEvent) {
  using Events = std::vector<std::string>;
  run.run({"ZADD", "z", "1.5", "anna", "2", "two words"});
  EXPECT_EQ(run.events(), Events({"zadd 1-0 z=1.5 anna", "zadd 1-1 z=2 two words"}));
  EXPECT_EQ(run.event_batch()[0].kind->notify, NotifyClass::kZset);
  EXPECT_EQ(run.event_batch()[1].kind->notify, NotifyClass::kNone);
  run("ZADD z 1.5 anna");
  EXPECT_EQ(run.events(), Events());
  run("ZINCRBY z 1 anna");
  EXPECT_EQ(run.events(), Events({"zincr 2-0 z=2.5 anna"}));
  run("ZPOPMAX z");
  EXPECT_EQ(run.events(), Events({"zpopmax 3-0 z=anna"}));
  run("ZUNIONSTORE y 1 z");
  EXPECT_EQ(run.events(), Events({"zunionstore 4-0 y"}));
  run("ZREMRANGEBYRANK z 0 -1");
  EXPECT_EQ(run.events(), Events({"zremrangebyrank 5-0 z=two words", "del 5-1 z"}));
  run("ZINTERSTORE y 1 z");
  EXPECT_EQ(run.events(), Events({"del 6-0 y"}));
}

TEST_P(SortedSetCommands, BecomeLargeAndStayEqual) {
  store_.set_feature_level(kAnySize.previous());
  fill("z", 300);
  EXPECT_EQ(element_rows(), 603U) << "members, the order, and groups of ranks";
  expect_replies(run, {{"ZSCORE z m017", "\"17\""},
                       {"ZADD z 500 m017 1.5 new", "1"},
                       {"ZRANGE z 1 3", "[\"m001\", \"new\", \"m002\"]"},
                       {"ZRANGE z -2 -1", "[\"m299\", \"m017\"]"},
                       {"ZRANK z m018", "18"},
                       {"ZREVRANK z m017", "0"},
                       {"ZREM z new m000 nope", "2"},
                       {"ZCOUNT z 10 20", "10"},
                       {"ZREMRANGEBYSCORE z 3 298", "295"},
                       {"ZRANGE z 0 -1", "[\"m001\", \"m002\", \"m299\", \"m017\"]"},
                       {"ZPOPMIN z 3", "[\"m001\", \"1\", \"m002\", \"2\", \"m299\", \"299\"]"},
                       {"ZPOPMIN z 3", "[\"m017\", \"500\"]"},
                       {"EXISTS z", "0"}});
}

TEST_P(SortedSetCommands, RemoveEverythingAtOnce) {
  store_.set_feature_level(kAnySize.previous());
  fill("z", 300);
  EXPECT_EQ(run("ZREMRANGEBYSCORE z -inf +inf"), "300");
  EXPECT_EQ(run.events(), std::vector<std::string>({"zremrangebyscore 2-0 z", "del 2-1 z"}));
  EXPECT_EQ(element_rows(), 604U) << "the rows, and a record of the work";
  for (int i = 0; i < 10; ++i) run.expire_due(100);
  EXPECT_EQ(element_rows(), 0U);
}

// Every node executes such a command while all other writes wait.
TEST_P(SortedSetsAtTheLimit, LimitWhatOneCommandChanges) {
  store_.set_feature_level(kAnySize.previous());
  constexpr std::string_view kTooMuch =
      "(error) ERR all other writes would wait too long for this one, so nothing was done: it may "
      "read 524288 elements, and change 43690 elements or 33554432 bytes. Change less at once, or "
      "read the elements (SUNION, SSCAN, ZRANGE, ...) and write them in portions, or raise "
      "storage.max_bulk_rows";
  for (const char* member : {"a", "b", "c", "d", "e", "f"}) {
    run.run({"ZADD", "long", "1", std::string(7 << 20, *member)});
  }
  expect_replies(run, {{"ZUNIONSTORE to 1 long", kTooMuch},
                       {"ZRANGESTORE to long 0 4", kTooMuch},
                       {"ZRANGESTORE to long 0 3", "4"},
                       {"ZREMRANGEBYRANK long 0 4", kTooMuch},
                       {"GEOSEARCHSTORE to long FROMLONLAT 0 0 BYRADIUS 30000 km", kTooMuch},
                       {"ZCARD long", "6"}});
  run("ZPOPMIN long 6");
  expect_replies(run, {{"ZCARD long", "2"}, {"ZREMRANGEBYRANK to 0 -1", "4"}, {"EXISTS to", "0"}});
}

TEST_P(SortedSetsAtTheLimit, LimitHowManyElementsOneCommandChanges) {
  constexpr int kMost = 43'690;
  fill("z", kMost + 1);
  EXPECT_TRUE(run("ZUNIONSTORE to 1 z").starts_with("(error) ERR all other writes would wait"));
  EXPECT_EQ(run("EXISTS to"), "0");
  EXPECT_EQ(run(fmt::format("ZRANGESTORE to z 0 {}", kMost - 1)), std::to_string(kMost));
  EXPECT_EQ(run(fmt::format("ZRANK to m{}", kMost - 1)), std::to_string(kMost - 1));
  EXPECT_EQ(run("ZSCORE to m20000"), "\"20000\"");
}

TEST_P(SortedSetCommands, ScanEveryElementOnce) {
  fill("z", 300);
  std::string cursor = "0";
  std::set<std::string> found;
  do {
    resp::ReplyParser parser;
    parser.feed(run.raw({"ZSCAN", "z", cursor, "COUNT", "7", "MATCH", "m?[0-4]?"}));
    const resp::Value page = **parser.next();
    cursor = page.elements[0].text;
    const std::vector<resp::Value>& strings = page.elements[1].elements;
    for (size_t i = 0; i < strings.size(); i += 2) {
      EXPECT_TRUE(found.insert(strings[i].text).second) << strings[i].text;
    }
  } while (cursor != "0");
  EXPECT_EQ(found.size(), 150U);
}

// A sorted set as a map and a set, with the same operations.
class Model {
 public:
  bool add(const std::string& member, double score) {
    const bool removed = remove(member);
    scores_[member] = score;
    order_.emplace(score, member);
    return !removed;
  }
  bool remove(const std::string& member) {
    const auto found = scores_.find(member);
    if (found == scores_.end()) return false;
    order_.erase({found->second, member});
    scores_.erase(found);
    return true;
  }
  std::vector<std::pair<double, std::string>> sorted() const {
    return {order_.begin(), order_.end()};
  }
  size_t size() const { return order_.size(); }

 private:
  std::map<std::string, double> scores_;
  std::set<std::pair<double, std::string>> order_;
};

class SortedSetModel : public SortedSetCommands {
 protected:
  std::string member() { return fmt::format("m{}", random_() % 30'000); }
  double score() { return static_cast<double>(random_() % 2000) / 4 - 100; }

  void change() {
    switch (random_() % 12) {
      case 0: {
        const std::string removed = member();
        ASSERT_EQ(run.run({"ZREM", "z", removed}), model_.remove(removed) ? "1" : "0");
        return;
      }
      case 1: {
        const auto sorted = model_.sorted();
        const size_t first = random_() % (sorted.size() + 1);
        const size_t last = std::min(sorted.size(), first + random_() % 50);
        for (size_t i = first; i < last; ++i) model_.remove(sorted[i].second);
        ASSERT_EQ(run(fmt::format("ZREMRANGEBYRANK z {} {}", first, int64_t(last) - 1)),
                  std::to_string(last - first));
        return;
      }
      default: {
        Words add = {"ZADD", "z"};
        int added = 0;
        for (uint64_t i = 0; i < 1 + random_() % 100; ++i) {
          add.push_back(fmt::format("{}", score()));
          add.push_back(member());
          added += model_.add(add.back(), std::stod(add[add.size() - 2])) ? 1 : 0;
        }
        ASSERT_EQ(run.run(add), std::to_string(added));
      }
    }
  }

  void compare() {
    const auto sorted = model_.sorted();
    ASSERT_EQ(run("ZCARD z"), std::to_string(sorted.size()));
    for (int i = 0; i < 20 && !sorted.empty(); ++i) {
      const size_t rank = random_() % sorted.size();
      const auto& [score, member] = sorted[rank];
      ASSERT_EQ(run.run({"ZRANK", "z", member, "WITHSCORE"}),
                fmt::format("[{}, \"{}\"]", rank, score));
      ASSERT_EQ(run(fmt::format("ZRANGE z {0} {0}", rank)), fmt::format("[\"{}\"]", member));
      ASSERT_EQ(run(fmt::format("ZREVRANGE z {0} {0}", sorted.size() - 1 - rank)),
                fmt::format("[\"{}\"]", member));
      compare_scores(sorted, score);
    }
  }

  // The elements from one score to another one, in both directions, from some offset on.
  void compare_scores(const std::vector<std::pair<double, std::string>>& sorted, double min) {
    const double max = min + static_cast<double>(random_() % 100);
    std::vector<std::string> members;
    for (const auto& [score, member] : sorted) {
      if (score > min && score <= max) members.push_back(member);
    }
    ASSERT_EQ(run(fmt::format("ZCOUNT z ({} {}", min, max)), std::to_string(members.size()));
    const size_t offset = random_() % (members.size() + 1);
    const std::string next = offset < members.size() ? "[\"" + members[offset] + "\"]" : "[]";
    ASSERT_EQ(run(fmt::format("ZRANGEBYSCORE z ({} {} LIMIT {} 1", min, max, offset)), next);
    std::ranges::reverse(members);
    const std::string previous = offset < members.size() ? "[\"" + members[offset] + "\"]" : "[]";
    ASSERT_EQ(run(fmt::format("ZREVRANGEBYSCORE z {} ({} LIMIT {} 1", max, min, offset)), previous);
  }

  std::mt19937_64 random_{1};
  Model model_;
};
KVORUM_COMMAND_TESTS(SortedSetModel);

TEST_P(SortedSetModel, BehavesLikeAStandardSet) {
  const int changes = scaled(2000, 500, 200);
  for (int i = 0; i < changes && !HasFatalFailure(); ++i) {
    change();
    if (i % 50 == 0 || i < 20) compare();
    if (i % 50 == 0) run.expire_due(64);
  }
  EXPECT_GT(model_.size(), static_cast<size_t>(5 * changes));
}

}  // namespace
}  // namespace kvorum::command::testing

// Results that follow from Redis' encodings, across the level that introduced them.
// tests/clients/layouts_test.py compares them with Redis.
#include <fmt/format.h>

#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {
namespace {

class Layouts : public CommandTest {
 protected:
  // `line` has {} for the number.
  void repeat(int first, int last, const std::string& line) {
    for (int i = first; i <= last; ++i) run(fmt::format(fmt::runtime(line), i));
  }
  size_t element_rows() {
    for (int i = 0; i < 10; ++i) run.expire_due(10'000);
    return run.element_rows();
  }

  const std::string block_ = std::string(4096, 'x');
};
KVORUM_COMMAND_TESTS(Layouts);

TEST_P(Layouts, ChangeResultsOnlyFromTheirLevelOn) {
  const struct {
    std::string_view line;
    std::string_view before;
    std::string_view after;
  } cases[] = {
      {"SMEMBERS ids", R"(["10", "2"])", R"(["2", "10"])"},
      {"SUNION ids none", R"(["10", "2"])", R"(["2", "10"])"},
      {"ZLEXCOUNT z [a [b", "1", "2"},
      {"ZUNIONSTORE u 1 z AGGREGATE COUNT", "(error) ERR syntax error", "2"},
      {"GEOSEARCHSTORE u g BYPOLYGON 3 0 0 4 0 1 9", "(error) ERR syntax error", "1"},
      {"EVAL return(redis.REDIS_VERSION) 0", R"("7.2.0")", R"("7.4.0")"},
      {"EVAL return(redis.REDIS_VERSION_NUM) 0", "459264", "459776"},
      {"EVAL return(redis.call('info'):match('7.%d')) 0", R"("7.2")", R"("7.4")"},
      {"EVAL return(redis.call('xinfo','groups','s')[1][12]) 0", "-4", "0"},
  };
  store_.set_feature_level(kSites);
  for (const char* line : {"SADD ids 10 2", "ZADD z 1 a 2 b", "GEOADD g 1 1 a", "XADD s 1 f v",
                           "XGROUP CREATE s g $ ENTRIESREAD 5"})
    run(line);
  for (const auto& each : cases) EXPECT_EQ(run(each.line), each.before) << each.line;
  store_.set_feature_level(kFeatureLevelMax);
  for (const auto& each : cases) EXPECT_EQ(run(each.line), each.after) << each.line;
}

TEST_P(Layouts, KeepHashesOfEarlierLevels) {
  store_.set_feature_level(kSites);
  repeat(1, 100, "HSET small {0} {0}");
  repeat(1, 200, "HSET large {0} {0}");
  store_.set_feature_level(kFeatureLevelMax);
  repeat(50, 300, "HSET small {0} {0}");
  repeat(150, 300, "HSET large {0} {0}");
  repeat(1, 300, "RPUSH expected {}");
  EXPECT_EQ(run("HVALS small"), run("LRANGE expected 0 -1"));
  EXPECT_EQ(run("HLEN large"), "300");
  EXPECT_EQ(run("HMGET large 1 150 300"), R"(["1", "150", "300"])");
}

TEST_P(Layouts, KeepTheOrderOfFieldsThatExpire) {
  repeat(1, 200, "HSET h {0} {0}");
  repeat(1, 197, "HPEXPIRE h 10 FIELDS 1 {}");
  run("HEXPIRE h 100 FIELDS 1 199");
  run.now += 10;
  run("HSET h 5 again");
  run.expire_due(1000);
  EXPECT_EQ(run("HVALS h"), R"(["198", "199", "200", "again"])");
}

TEST_P(Layouts, TrimEntriesOfEarlierLevelsInHundreds) {
  store_.set_feature_level(kSites);
  repeat(1, 250, "XADD s MAXLEN ~ 200 {} f " + block_);
  EXPECT_EQ(run("XLEN s"), "250");
  store_.set_feature_level(kFeatureLevelMax);
  repeat(251, 260, "XADD s {} f " + block_);
  expect_replies(run, {{"XTRIM s MAXLEN ~ 161", "0"},
                       {"XTRIM s MAXLEN ~ 160", "100"},
                       {"XTRIM s MINID ~ 250", "100"},
                       {"XTRIM s MAXLEN ~ 5", "55"}});
}

TEST_P(Layouts, LeaveNoRowsOfEmptyBlocks) {
  repeat(1, 1200, "XADD s {} f " + block_);
  EXPECT_EQ(run("XTRIM s MAXLEN ~ 100"), "1100");
  EXPECT_EQ(run("XTRIM s MAXLEN 50"), "50");
  repeat(1152, 1199, "XDEL s {}");
  EXPECT_EQ(element_rows(), 3U) << "two entries and one closed block";
  repeat(1201, 2300, "XADD s {} f " + block_);
  EXPECT_EQ(run("XTRIM s MAXLEN 0"), "1102");
  run("XSETID s 1199");
  repeat(1200, 1209, "XADD s MAXLEN ~ 2 {} f " + block_);
  EXPECT_EQ(element_rows(), 3U);
}

TEST_P(Layouts, RemoveNoNameOutsideTheRangeFromALargeSet) {
  repeat(100, 399, "ZADD z {0} m{0}");
  run("ZADD z 300.5 a 310.5 z");
  EXPECT_EQ(run("ZREMRANGEBYLEX z [m200 [m390"), "101");
  EXPECT_EQ(run("ZMSCORE z a z"), R"(["300.5", "310.5"])");
}

}  // namespace
}  // namespace kvorum::command::testing

// Caches in a whole node, and watches of them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/command/cache_fixture.h"
#include "tests/server/node_harness.h"
#include "tests/server/watch_feed_fixture.h"

namespace kvorum::server {
namespace {

class Eviction : public ::testing::TestWithParam<uint32_t> {
 protected:
  int64_t field(std::string_view before) {
    const std::string text = client_.run("INFO").text;
    return std::stoll(text.substr(text.find(before) + before.size()));
  }

  NodeHarness harness_{GetParam()};
  TestClient client_{harness_};
};
INSTANTIATE_TEST_SUITE_P(Loops, Eviction, ::testing::ValuesIn(loop_counts()));

TEST_P(Eviction, KeepsTheLimitAndTheKeysThatAnotherConnectionReads) {
  ASSERT_EQ(client_.text("CONFIG", "SET", "maxmemory", "200000", "maxmemory-policy", "allkeys-lfu",
                         "maxmemory-samples", "10"),
            "OK");
  TestClient reader(harness_);
  const std::string value(1000, 'v');
  client_.run("SET", "hot", value);
  for (int round = 0; round < 20; ++round) {
    EXPECT_EQ(reader.run("GET", "hot").text, value);
    for (int i = 0; i < 50; ++i) client_.send("SET", fmt::format("k:{}:{}", round, i), value);
    for (int i = 0; i < 50; ++i) EXPECT_EQ(client_.receive_text(), "OK");
  }
  eventually([&] { return field(",bytes=") <= 200'000; });
  EXPECT_GT(field(",bytes="), 190'000);
  eventually([&] { return field("evicted_keys:") + field("db0:keys=") == 1001; });
}

TEST_P(Eviction, CountsReadsAsTheOptionsSay) {
  ASSERT_EQ(client_.text("CONFIG", "SET", "cache.databases", "0:allkeys-lfu:0", "lfu-log-factor",
                         "0", "lfu-decay-time", "0"),
            "OK");
  client_.run("SET", "k", "v");
  const auto gain_by = [this](auto... words) {
    const int before = std::stoi(client_.text("OBJECT", "FREQ", "k"));
    for (int i = 0; i < 5; ++i) client_.run(words...);
    return std::stoi(client_.text("OBJECT", "FREQ", "k")) - before;
  };
  eventually([&] { return gain_by("GET", "k") == 5; });
  EXPECT_EQ(gain_by("TOUCH", "k"), 5);
  EXPECT_EQ(gain_by("EXISTS", "k"), 0);
  client_.run("CLIENT", "NO-TOUCH", "ON");
  EXPECT_EQ(gain_by("GET", "k"), 0);
  EXPECT_THAT(
      client_.text("EVAL", "redis.call('SET', 'x', 1) return redis.call('OBJECT', 'FREQ', 'k')",
                   "0"),
      ::testing::HasSubstr("a script that writes"));

  client_.run("CONFIG", "SET", "cache.databases", "0:allkeys-lru:0");
  client_.run("RESTORE", "old", "0", client_.run("DUMP", "k").text, "IDLETIME", "1000");
  EXPECT_GE(std::stoi(client_.text("OBJECT", "IDLETIME", "old")), 1000);
}

// Database 0 is a cache, and database 1 is not.
class CacheWatchTest : public WatchFeedTest {
 protected:
  CacheWatchTest() {
    command::testing::set_feature_level(store_, kFeatureLevelMax);
    apply(command::testing::batch_setting_caches({{0, {EvictionPolicy::kAllLru, 1 << 20}}}));
  }
  const std::string durable_ = command::qualify(1, "d");
};

TEST_F(CacheWatchTest, TellsOnlyTheCachesWatchersOfWhatTheFeedHasMissed) {
  const Subscription& cached = watch(session(), "__watch__:c");
  const Subscription& durable = watch(session(), "__watch__:" + durable_);
  set("c");
  set(durable_, false);
  feed_.missed();
  catch_up();
  EXPECT_FALSE(lost_[&cached]);
  set("c", false);
  set(durable_, false);
  feed_.missed();
  catch_up();
  set("c");
  EXPECT_THAT(got(cached), ::testing::ElementsAre("set c 1-0", "lost 2-0", "set c 5-0"));
  EXPECT_THAT(seen_[&durable], ::testing::ElementsAre(EventId{2, 0}, EventId{4, 0}));
  EXPECT_FALSE(lost_[&durable]);
  EXPECT_EQ(gaps_, 1U);
}

TEST_F(CacheWatchTest, GetsPastOldEventsOfADatabaseThatHasBecomeACache) {
  const std::string later = command::qualify(2, "k");
  for (int i = 0; i < 20; ++i) set(later);
  set(durable_);
  apply(command::testing::batch_setting_caches({{2, {EvictionPolicy::kAllLru, 1 << 20}}}));
  for (const int watchers : {1, 3}) {
    std::vector<const Subscription*> watches;
    for (int i = 0; i < watchers; ++i) {
      watches.push_back(&begin_watch(session(), "__watch__@0-0:" + durable_));
    }
    for (int slices = 0; slices < 100; ++slices) catch_up(2);
    for (const Subscription* each : watches) {
      EXPECT_THAT(seen_[each], ::testing::ElementsAre(EventId{21, 0}));
    }
  }
}

TEST_F(CacheWatchTest, TellsAWatcherOfChangesThatPassWhileItReadsTheHistory) {
  for (int i = 0; i < 20; ++i) set(durable_);
  std::vector<const Subscription*> watches;
  for (int i = 0; i < 3; ++i) {
    Session& both = session();
    begin_watch(both, "__watch__@0-0:" + durable_);
    watches.push_back(&begin_watch(both, "__watch__:c"));
  }
  for (int i = 0; i < 3; ++i) catch_up(2);
  set("c");
  while (feed_.lags()) catch_up(2);
  for (const Subscription* each : watches) {
    EXPECT_THAT(got(*each), ::testing::ElementsAre("lost 20-0"));
  }
}

}  // namespace
}  // namespace kvorum::server

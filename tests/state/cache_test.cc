// What the executor keeps of caches: their sizes, their victims and their history.
#include <gmock/gmock.h>

#include "state/cache/cache_index.h"
#include "state/cache/cache_keeper.h"
#include "state/cache/caches.h"
#include "state/collection/size.h"
#include "state/database.h"
#include "tests/command/cache_fixture.h"
#include "tests/command/command_fixture.h"
#include "tests/command/random_commands.h"

namespace kvorum::command::testing {
namespace {

using enum EvictionPolicy;

class CacheTest : public CommandTest {
 protected:
  void limit(EvictionPolicy policy, uint64_t bytes, uint32_t database = 1) {
    run.apply(batch_setting_caches({{database, {policy, bytes}}}));
  }
  std::string in(uint32_t database, std::string_view line) {
    return run.run(in_database(database, words(line)));
  }
  template <class Look>
  auto look(const Look& with) {
    const auto reader = store_.get().new_reader();
    auto result = with(reader->begin());
    reader->end();
    return result;
  }
  Caches caches() {
    return look([](storage::View& view) { return Caches::read(view); });
  }
  CachePool pool(uint32_t database = 1) { return caches().pool_of(database); }
  void count_all(uint64_t keys_in_step = 3) {
    const auto counts = [](const CacheIndex& index) { return index.uncounted_from.has_value(); };
    while (std::ranges::any_of(caches().indexes, counts)) {
      run.apply(batch_with({"countcache", std::to_string(keys_in_step)}));
    }
  }
  void evict(uint32_t database, const Words& keys, std::optional<uint64_t> revision = {}) {
    Words all{"evict", std::to_string(revision.value_or(run.applied().revision))};
    for (const std::string& key : keys) all.push_back(qualify(database, key));
    run.apply(batch_with(all));
  }
  // What the pool should have, from the keys themselves.
  CachePool recount(uint32_t database) {
    return look([&](storage::View& view) {
      const CacheRules rules = Caches::read(view).rules;
      Keyspace keys(view, 0, 0);
      CachePool found;
      keys.keys().for_each(database, {}, [&](std::string_view key, const storage::Record& record) {
        const bool has_deadline = record.header.deadline != 0;
        ++(may_evict(keys, rules, database, key, has_deadline) ? found.evictable : found.kept);
        found.bytes += bytes_of_key_rows(keys, qualify(database, key), record);
        const std::string value(record.value);
        found.bytes += estimate_element_rows(keys, {record.header, value}, 1 << 20);
        return true;
      });
      return found;
    });
  }
  void expect_true_counts(uint32_t database) {
    const CachePool kept = pool(database);
    const CachePool found = recount(database);
    EXPECT_EQ(kept.evictable, found.evictable);
    EXPECT_EQ(kept.kept, found.kept);
    EXPECT_NEAR(static_cast<double>(kept.bytes), static_cast<double>(found.bytes),
                static_cast<double>(found.bytes) / 5);
  }
};
KVORUM_COMMAND_TESTS(CacheTest);

TEST_P(CacheTest, CountsExistingKeysInStepsWhileTheyChange) {
  for (int i = 0; i < 10; ++i) in(1, fmt::format("SET k{} value", i));
  limit(kAllLru, 1 << 20);
  EXPECT_TRUE(pool().is_counting);
  run.apply(batch_with({"countcache", "4"}));
  EXPECT_EQ(pool().evictable, 4U);
  for (const char* line : {"DEL k1 k8", "APPEND k2 more", "APPEND k9 more", "SET a b", "SET z b"})
    in(1, line);
  count_all();
  EXPECT_EQ(pool().evictable, 10U);
  EXPECT_EQ(pool().bytes, recount(1).bytes);
}

TEST_P(CacheTest, CountsTheElementsOfLargeValues) {
  limit(kAllLru, 1 << 30);
  const std::string field(100'000, 'x');
  run.run(in_database(1, {"HSET", "h", "a", field, "b", field}));
  run.run(in_database(1, {"SET", "s", std::string(2 << 20, 'x')}));
  EXPECT_EQ(pool().bytes, recount(1).bytes);
  in(1, "HSET h a small");
  in(1, "DEL s");
  EXPECT_EQ(pool().bytes, recount(1).bytes);
  for (int i = 0; i < 2000; ++i) in(1, fmt::format("ZADD z {} member:{}", i, i));
  expect_true_counts(1);
  in(1, "ZREMRANGEBYRANK z 0 1500");
  in(1, "DEL h");
  expect_true_counts(1);
  in(1, "MOVE z 0");
  EXPECT_EQ(pool().bytes, 0U);
}

TEST_P(CacheTest, KeepsTrueCountsAndEqualStoresThroughRandomCommands) {
  // The second store has no listeners, which must not show.
  TestStore other_store(StoreKind::kMemory);
  CommandRunner other(other_store.get());
  other.want_events = false;
  const auto on_both = [&](const std::string& batch) {
    other.now = run.now += 3;
    run.apply(batch);
    other.apply(batch);
  };
  run.keep_history(1 << 20);
  other.keep_history(1 << 20);
  const EvictionPolicy policies[] = {kAllLru, kVolatileTtl, kNone, kVolatileLfu, kAllRandom};
  const std::vector<Words> commands = random_commands(7, 1500);
  for (size_t i = 0; i < commands.size(); ++i) {
    if (i % 100 == 0) {
      const CacheLimit each{policies[i / 100 % std::size(policies)], 1 << 30};
      on_both(batch_setting_caches({{1, each}, {2, {kAllLfu, 1 << 30}}}));
    }
    on_both(batch_with(in_database(i % 7 < 5 ? 1 : static_cast<uint32_t>(i % 3), commands[i])));
    if (i % 230 == 0) on_both(batch_with({"SWAPDB", "1", i % 460 == 0 ? "0" : "2"}));
    if (i % 20 != 19) continue;
    BatchBuilder due;
    due.add_expire_due(50);
    on_both(due.take());
    for (int step = 0; step < 2; ++step) on_both(batch_with({"countcache", "1000"}));
    for (const uint32_t database : {1U, 2U}) {
      if (caches().rules.is_cache(database)) expect_true_counts(database);
    }
  }
  EXPECT_EQ(run.contents(), other.contents());
  EXPECT_EQ(run.history_bytes(), other.history_bytes());
}

TEST_P(CacheTest, EvictsOnlyWhatThePolicyAllowsAndOnlyAsMuchAsNeeded) {
  for (const char* line : {"SET a v EX 100", "SET b v EX 100", "SET plain v", "SET c v EX 100",
                           "SET services/web/1 web:80 EX 100"}) {
    in(0, line);
  }
  in(2, "SET a v EX 100");
  limit(kVolatileLru, 1 << 20, 0);
  count_all();
  evict(0, {"a", "b"});
  EXPECT_EQ(run("DBSIZE"), "5");
  limit(kVolatileLru, pool(0).bytes - 70, 0);
  evict(2, {"a"});
  evict(0, {"plain", "services/web/1", "missing", "a", "b", "c"});
  EXPECT_THAT(run.events(), ::testing::ElementsAre("evicted 7-0 a", "evicted 7-1 b"));
  EXPECT_EQ(in(2, "DBSIZE"), "1");
}

TEST_P(CacheTest, SparesAKeyThatChangedAfterItWasChosenUnlessTheCacheOverflows) {
  limit(kAllLru, 1000);
  in(1, "SET other v");
  run.run(in_database(1, {"SET", "k", std::string(950, 'x')}));
  evict(1, {"k"}, 0);
  EXPECT_EQ(in(1, "EXISTS k"), "1");
  run.run(in_database(1, {"APPEND", "other", std::string(100, 'x')}));
  evict(1, {"k"}, 0);
  EXPECT_EQ(in(1, "EXISTS k"), "0");
}

TEST_P(CacheTest, RefusesToGrowWhenNothingMayBeEvicted) {
  limit(kVolatileLru, 100, 0);
  EXPECT_EQ(run.run({"SET", "plain", std::string(100, 'x')}), "OK");
  const auto is_refused = ::testing::HasSubstr("OOM command not allowed");
  EXPECT_THAT(run("SET other v EX 10"), is_refused);
  EXPECT_THAT(run.exec({{"DEL", "plain"}, {"SET", "other", "v"}}), is_refused);
  EXPECT_THAT(run.run({"EVAL", "return redis.call('SET', 'other', 'v')", "0"}), is_refused);
  EXPECT_THAT(run("SET services/7 v EX 10"), is_refused);
  EXPECT_EQ(run("SET services/web/1 web:80 EX 10"), "OK");
  EXPECT_EQ(in(1, "MSETEX 1 other v EX 10"), "1");
  EXPECT_EQ(run("DEL plain services/web/1"), "2");
  EXPECT_EQ(run("SET other v"), "OK");
}

TEST_P(CacheTest, RefusesAValueThatCanNeverStayHoweverItIsWritten) {
  const std::string large(20'000, 'x');
  run.run({"SET", "large", large});
  limit(kAllLru, 10'000);
  in(1, "SET string old");
  in(1, "HSET hash field old");
  const Words writes[] = {{"SET", "new", large},
                          {"SET", "string", large},
                          {"MSET", "new", "v", "string", large},
                          {"SETRANGE", "string", "20000", "x"},
                          {"HSET", "hash", "field", large},
                          {"RPUSH", "new", large},
                          {"XADD", "new", "*", "field", large},
                          {"EVAL", "redis.call('SET', 'new', string.rep('x', 20000))", "0"}};
  const auto is_refused = ::testing::HasSubstr("OOM command not allowed");
  for (const Words& write : writes) EXPECT_THAT(run.run(in_database(1, write)), is_refused);
  EXPECT_THAT(run("MOVE large 1"), is_refused);
  EXPECT_THAT(run("COPY large new DB 1"), is_refused);
  EXPECT_THAT(run.exec({{"DEL", "large"}, in_database(1, writes[0])}), is_refused);
  EXPECT_EQ(run("EXISTS large"), "1");
  EXPECT_EQ(in(1, "DBSIZE"), "2");
  EXPECT_EQ(in(1, "GET string"), "\"old\"");
  EXPECT_EQ(in(1, "HGET hash field"), "\"old\"");
  EXPECT_EQ(pool().bytes, recount(1).bytes);
}

TEST_P(CacheTest, DoesNotBlameLaterWritesForAValueAboveTheLimit) {
  const std::string part(6000, 'x');
  run.run(in_database(1, {"RPUSH", "uncounted", part, part}));
  limit(kAllLru, 10'000);
  EXPECT_EQ(in(1, "RPUSH uncounted x"), "3");
  for (const char* length : {"1", "2", "3"}) {
    EXPECT_EQ(run.run(in_database(1, {"RPUSH", "growing", part})), length);
  }
  limit(kVolatileLru, 10'000, 2);
  EXPECT_EQ(run.run(in_database(2, {"SET", "kept", part + part})), "OK");
  EXPECT_EQ(in(2, "EXPIRE kept 100"), "1");
}

TEST_P(CacheTest, KeepsOnlyTheRegistrysOwnKeysUnderAPrefixThatNoPortServes) {
  limit(kAllLru, 1 << 20, 0);
  const Words own[] = {{"SET", "services/web/a", "10.0.0.1"},
                       {"SET", "services/web/b", "[2001:db8::1]:80"},
                       {"SET", "services/web/c", "\"DB:5432\"\n"},
                       {"SET", "services/web/d", "db.example.com"},
                       {"SET", "services/web/e", "https://user@10.0.0.1/api"},
                       {"SET", "services/web/f", R"({"port": 80, "Host" : "web"})"},
                       {"SET", "services/web/g@n", R"({"host":"","consul":{}})"},
                       {"HSET", "services/db", "a", "10.0.0.1:80", "b", "mistake"},
                       {"SADD", "services/mq", "10.0.0.1:80"},
                       {"SET", "services/_nodes/n", "{}"},
                       {"SET", "services/_health/web/a/ttl", "passing"},
                       {"SET", "services/example.com/txt", "text"}};
  for (const Words& write : own) {
    run.run(write);
    EXPECT_EQ(pool(0).evictable, 0U) << write[1];
  }
  const Words others[] = {{"SET", "services/1", "<html>see http://example.com</html>"},
                          {"SET", "services/2/views", "12"},
                          {"SET", "services/3", "12:30"},
                          {"SET", "services/4", R"({"address":"1 High Street"})"},
                          {"HSET", "services/5", "site", "a.com", "price", "1.5", "name", "x"},
                          {"RPUSH", "services/6", "10.0.0.1:80"},
                          {"SET", "other/web/a", "10.0.0.1:80"}};
  for (const Words& write : others) {
    run.run(write);
    EXPECT_EQ(pool(0).kept, std::size(own)) << write[1];
  }
  run("SET services/web/d gone");
  EXPECT_EQ(pool(0).kept, std::size(own) - 1);
}

TEST_P(CacheTest, EvictsBelowItsLimitDownToACeiling) {
  limit(kAllLru, 1 << 20);
  in(1, "MSET a v b v c v");
  run("SET a v");
  const std::string ceiling = std::to_string(pool().bytes / 2);
  const Words entry{"evictto",       ceiling,        "9", "a", qualify(1, "a"),
                    qualify(1, "b"), qualify(1, "c")};
  for (int repeated = 0; repeated < 2; ++repeated) run.apply(batch_with(entry));
  EXPECT_EQ(in(1, "DBSIZE"), "1");
  EXPECT_EQ(run("DBSIZE"), "1");
}

TEST_P(CacheTest, HasTheRulesOfLevel11UntilTheLevelRisesAndIsThenCountedAgain) {
  store_.set_feature_level(kCaches);
  limit(kAllLru, 20'000, 0);
  for (int i = 0; i < 300; ++i) run(fmt::format("SADD numbers {}", i));
  run("SET services/7 v");
  EXPECT_EQ(pool(0).kept, 1U);
  EXPECT_EQ(run("MEMORY USAGE services/7"), "85");
  EXPECT_GT(pool(0).bytes, 6000U);
  EXPECT_EQ(run.run({"SET", "large", std::string(30'000, 'x')}), "OK");
  store_.set_feature_level(kFeatureLevelMax);
  EXPECT_TRUE(pool(0).is_counting);
  EXPECT_EQ(run("DEL large"), "1");
  count_all(1);
  EXPECT_EQ(pool(0).evictable, 2U);
  EXPECT_EQ(pool(0).bytes, recount(0).bytes);
  EXPECT_LT(pool(0).bytes, 700U);
  for (int i = 0; i < 3; ++i) run.expire_due(100);
  EXPECT_EQ(look([](storage::View& view) { return view.count_elements("\1", "\xff"); }), 302U);
}

TEST_P(CacheTest, CountsWhatChangedWhileItsKeysWereSwappedOut) {
  limit(kAllLru, 1 << 20);
  in(1, "MSET a v b v");
  run.exec({{"SWAPDB", "0", "1"}, {"DEL", "a", "b"}, {"SET", "c", "v"}, {"SWAPDB", "0", "1"}});
  count_all();
  EXPECT_EQ(pool().evictable, 1U);
}

TEST_P(CacheTest, LeavesNoRowsBehindWhenItEnds) {
  limit(kAllLru, 1 << 20);
  const auto rows_of_bodies = [this] {
    for (int i = 0; i < 3; ++i) run.expire_due(100);
    return look([](storage::View& view) { return view.count_elements("\1", "\xff"); });
  };
  in(1, "MSET a v b v");
  EXPECT_EQ(rows_of_bodies(), 2U);
  in(1, "FLUSHDB");
  in(1, "SET c v");
  EXPECT_EQ(rows_of_bodies(), 1U);
  limit(kNone, 0);
  EXPECT_EQ(rows_of_bodies(), 0U);
  EXPECT_EQ(in(1, "GET c"), "\"v\"");
}

TEST_P(CacheTest, HasNoHistoryWhileOtherDatabasesKeepTheirs) {
  run.keep_history(1 << 20);
  limit(kAllLru, 1 << 20);
  run.exec({{"SET", "a", "1"}, in_database(1, {"SET", "x", "secret"}), {"SET", "b", "2"}});
  in(1, "DEL x");
  run("SET c 3");
  EXPECT_THAT(run.history(), ::testing::ElementsAre("set 1-0 a=1", "set 1-2 b=2", "set 3-0 c=3"));
  EXPECT_THAT(run.history_bytes(), ::testing::Not(::testing::HasSubstr("secret")));
  EXPECT_EQ(caches().floor_of(1), (EventId{2, 0}));
  EXPECT_EQ(caches().floor_of(0), EventId{});
  EXPECT_EQ(run.applied().history.floor, EventId{});
}

TEST_P(CacheTest, LeavesTheDeltasOfAStringReadableThatIsSwappedIntoIt) {
  run.keep_history(1 << 20);
  limit(kAllLru, 1 << 20);
  const std::string text(5000, 'x');
  run.run({"SET", "s", text});
  run("APPEND s y");
  run("SWAPDB 1 0");
  in(1, "APPEND s z");
  EXPECT_THAT(run.history(), ::testing::Contains("append 2-0 s=" + text + "y"));
}

TEST_P(CacheTest, IsSampledInLapsThatVisitEachEvictableKeyOnce) {
  limit(kVolatileTtl, 1 << 20);
  for (int i = 0; i < 30; ++i) in(1, fmt::format("SET k{} v{}", i, i < 20 ? " EX 100" : ""));
  std::map<std::string, int> visits;
  uint64_t hand = uint64_t{1} << 63;
  look([&](storage::View& view) {
    const auto note = [&](uint64_t, std::string_view key, const IndexedKey& row) {
      EXPECT_EQ(row.deadline, run.now + 100'000);
      ++visits[std::string(key)];
    };
    const CacheIndex index = Caches::read(view).indexes.at(0);
    for (const uint64_t count : {7U, 13U, 100U}) sample_index(view, index, hand, count, note);
    return 0;
  });
  EXPECT_EQ(visits.size(), 20U);
  EXPECT_THAT(visits, ::testing::Each(::testing::Pair(::testing::_, 2)));
}

TEST_P(CacheTest, HoldsRedisPolicyBackForDataOfAnEarlierLevel) {
  store_.set_feature_level(kCaches.previous());
  run("SET k v");
  store_.set_feature_level(kCaches);
  const CacheReport started{.node = 1, .start = {{kAllLru, 1}, false, {}}};
  run.apply(batch_with({"cacheoptions", started.encode()}));
  evict(0, {"k"});
  EXPECT_TRUE(caches().rules.held_back);
  EXPECT_EQ(run("GET k"), "\"v\"");
}

}  // namespace
}  // namespace kvorum::command::testing

#include "command/shared/cache_reports.h"

#include <gtest/gtest.h>

#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {
namespace {

class CacheReports : public ::testing::Test {
 protected:
  static constexpr EvictionPolicy kLru = EvictionPolicy::kAllLru;
  static constexpr EvictionPolicy kLfu = EvictionPolicy::kAllLfu;

  CacheReports() {
    for (const uint64_t id : {1U, 2U, 3U}) cluster_.members.push_back({raft::NodeId(id), "", ""});
  }
  void start(uint64_t node, const CacheOptions& options, bool confirmed = false,
             bool joins = false) {
    const CacheReport report{node, joins, {options, confirmed, {}}};
    if (caches_.awaits(report)) caches_.hear(*CacheReport::decode(report.encode()), cluster_);
    EXPECT_FALSE(caches_.awaits(report));
  }
  void set(const CacheOptions& wanted) { caches_.hear({3, false, {}, wanted}, cluster_); }
  void upgrade() {
    TestStore store(StoreKind::kMemory);
    store.set_feature_level(kCaches.previous());
    CommandRunner(store.get())("SET k v");
    store.set_feature_level(kCaches);
    const auto reader = store.get().new_reader();
    caches_ = ReportedCaches::read(reader->begin());
    reader->end();
  }
  CacheLimit limit() const { return caches_.rules().shared_limit(); }

  raft::Configuration cluster_;
  ReportedCaches caches_;
};

TEST_F(CacheReports, OfAnUneditedStartDoNotUndoConfigSet) {
  start(1, {kLru, 100});
  EXPECT_EQ(limit(), (CacheLimit{kLru, 100}));
  set({EvictionPolicy::kNone});
  start(1, {kLru, 100});
  start(2, {kLru, 50});
  EXPECT_EQ(limit(), (CacheLimit{EvictionPolicy::kNone, 100}));
}

TEST_F(CacheReports, ApplyWhatWasEditedOrTakenOut) {
  start(1, {kLru, 100});
  set({kLfu});
  start(1, {kLru, 200});
  EXPECT_EQ(limit(), (CacheLimit{kLfu, 200}));
  start(1, {std::nullopt, 200});
  EXPECT_FALSE(limit().evicts());
}

TEST_F(CacheReports, OfAJoiningMemberTurnNothingOn) {
  start(2, {kLru, 100}, true, true);
  start(2, {kLru, 100}, true);
  EXPECT_FALSE(limit().evicts());
}

TEST_F(CacheReports, AfterAnUpgradeNeedTheOperatorsWord) {
  upgrade();
  start(1, {kLru, 100});
  start(2, {});
  start(2, {kLru, 100});
  start(1, {kLru, 200, {{{1, {kLfu, 10}}}}});
  set({std::nullopt, 300});
  EXPECT_FALSE(limit().evicts());
  EXPECT_TRUE(caches_.rules().held_back && caches_.rules().is_cache(1));
  start(2, {kLru, 100}, true);
  EXPECT_EQ(limit(), (CacheLimit{kLru, 300}));
  EXPECT_FALSE(caches_.rules().held_back);

  upgrade();
  start(1, {kLru, 100});
  set({kLru});
  EXPECT_EQ(limit(), (CacheLimit{kLru, 100}));
}

TEST_F(CacheReports, NeverEndTheProtectionOfAPrefix) {
  caches_.hear({1, false, {{kLru, 100}, false, {"registry/"}}}, cluster_);
  caches_.hear({1, false, {{kLru, 100}, false, {"services/"}}}, cluster_);
  EXPECT_EQ(caches_.rules().registry_prefixes,
            (std::vector<std::string>{"registry/", "services/"}));
  set({kLru});
  EXPECT_EQ(caches_.rules().registry_prefixes, std::vector<std::string>{"services/"});
}

TEST_F(CacheReports, AreRefusedIfTheyAreCutShort) {
  const std::string bytes =
      CacheReport{1, false, {{kLru, 1, {{{1, {kLfu, 10}}}}}, true, {"p"}}}.encode();
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(CacheReport::decode(bytes.substr(0, size)));
  }
}

}  // namespace
}  // namespace kvorum::command::testing

#include "checks/subjects.h"

#include <gtest/gtest.h>

#include "checks/settings.h"

namespace kvorum::checks {
namespace {

using enum client::Health;

class CheckedRegistry : public testing::Test, public Probes {
 public:
  uint64_t add(const client::Check&, const client::Endpoint&, bool at_once) override {
    runs_at_once_[++probe_] = at_once;
    return probe_;
  }
  void remove(uint64_t id) override { EXPECT_EQ(runs_at_once_.erase(id), 1U); }

 protected:
  void SetUp() override { subjects_.commit(true); }

  static std::string instance(std::string_view check) {
    return fmt::format(R"({{"host":"10.0.0.1","port":80,"checks":[{{{}}}]}})", check);
  }

  void clear() {
    subjects_.clear();
    registry_.clear();
  }

  void apply(const client::Change& change) {
    subjects_.apply(change);
    registry_.apply(change);
  }

  // An empty value removes the key.
  void put(const std::string& key, const std::string& value) {
    using Kind = client::Change::Kind;
    apply({value.empty() ? Kind::kRemove : Kind::kSet, ++revision_, {key, {}}, value});
    subjects_.commit(false);
  }

  void load(const std::string& key, const std::string& value, uint64_t revision) {
    client::Change change{client::Change::Kind::kSet, revision, {key, {}}, value};
    change.created = revision;
    apply(change);
  }

  // Executes what is due, and describes it.
  std::string writes_after(uint64_t ms, Monotonic last_stall = Monotonic(0)) {
    clock_.advance_ms(ms);
    std::string text;
    for (const Plan& plan : subjects_.take_plans(last_stall)) {
      for (const Step& step : plan.writes) {
        put(step.key, step.value);
        const std::string leaf = step.key.substr(step.key.rfind('/') + 1);
        text += step.value.empty() ? "-" + leaf : leaf == "1" ? step.value : "+" + leaf;
      }
      subjects_.on_written(plan.subject, true);
    }
    return text;
  }

  std::string writes_for(client::Health result) {
    subjects_.count(probe_, {result, "x"});
    return writes_after(0);
  }

  ManualClock clock_;
  uint64_t revision_ = 10;
  uint64_t probe_ = 0;
  std::map<uint64_t, bool> runs_at_once_;
  client::Registry registry_{{"s/"}};
  Subjects subjects_{registry_, clock_, this, {std::nullopt, "token"}};
};

TEST_F(CheckedRegistry, ChangesAStateAtItsThresholds) {
  put("s/web/a", instance(R"("tcp":true,"passes":2,"failures":3,"failures_to_warn":2)"));
  EXPECT_EQ(writes_for(kPassing), "passing x");
  EXPECT_EQ(writes_for(kCritical), "");
  EXPECT_EQ(writes_for(kCritical), "warning x");
  EXPECT_EQ(writes_for(kCritical), "critical x+_last_failure");
  for (const client::Health result : {kCritical, kPassing, kCritical, kCritical, kPassing}) {
    EXPECT_EQ(writes_for(result), "");
  }
  EXPECT_EQ(writes_for(kPassing), "passing x");
}

TEST_F(CheckedRegistry, GivesAnInitialStateItsReason) {
  put("s/web/a", instance(R"("tcp":true,"initial":"critical","failures":3)"));
  put("s/_health/web/a/1", "critical");
  EXPECT_EQ(writes_for(kCritical), "critical x+_last_failure");
}

TEST_F(CheckedRegistry, AProbeThatStartsOverNeedsAllItsPasses) {
  put("s/web/a", instance(R"("tcp":true,"passes":3)"));
  EXPECT_EQ(writes_for(kPassing), "passing x");
  writes_for(kCritical);
  put("s/_health/web/a/1", client::CheckState::started_over().text());
  EXPECT_EQ(writes_for(kPassing), "critical Waiting for more passing results");
  EXPECT_EQ(runs_at_once_, (std::map<uint64_t, bool>{{2, true}}));
  EXPECT_EQ(writes_for(kPassing), "");
  EXPECT_EQ(writes_for(kPassing), "passing x");
}

TEST_F(CheckedRegistry, ARestoredResultEndsWithTheFirstFailure) {
  load("s/_health/web/a/1", "passing x", 5);
  load("s/web/a", instance(R"("tcp":true,"failures":3)"), 5);
  subjects_.commit(false);
  EXPECT_EQ(writes_for(kCritical), "critical x+_last_failure");
}

TEST_F(CheckedRegistry, RestartsAProbeOnlyIfItsDefinitionChanges) {
  put("s/web/a", instance(R"("http":"/a")"));
  put("s/web/a", instance(R"( "http": "/a" )"));
  EXPECT_EQ(probe_, 1U);
  put("s/web/a", instance(R"("http":"/b")"));
  EXPECT_EQ(runs_at_once_, (std::map<uint64_t, bool>{{2, true}}));
}

TEST_F(CheckedRegistry, ANewInstanceInheritsOnlyARecentMaintenance) {
  put("s/web/a", instance(R"("tcp":true)"));
  writes_for(kCritical);
  put("s/_health/web/a/_maintenance", "upgrade");
  put("s/web/a", "");
  put("s/web/a", instance(R"("tcp":true)"));
  EXPECT_EQ(writes_after(0), "-1-_last_failure");
  EXPECT_EQ(writes_after(600'000), "");
  put("s/web/a", "");
  EXPECT_EQ(writes_after(59'000), "");
  EXPECT_EQ(writes_after(1000), "-_maintenance");
  EXPECT_FALSE(subjects_.has_work());
}

TEST_F(CheckedRegistry, ANewLeaderDropsAStateThatIsOlderThanItsInstance) {
  clear();
  load("s/_health/web/a/1", "critical x", 1);
  load("s/web/a", instance(R"("tcp":true)"), 2);
  subjects_.commit(true);
  EXPECT_TRUE(runs_at_once_.at(probe_));
  EXPECT_EQ(writes_after(0), "-1");
}

TEST_F(CheckedRegistry, ANewLeaderDeregistersOnlyWhatItHasSeenFail) {
  clear();
  load("s/_health/web/a/1", "critical x", 2);
  load("s/web/a", instance(R"("tcp":true,"deregister_after_ms":1000)"), 1);
  subjects_.commit(true);
  EXPECT_FALSE(runs_at_once_.at(probe_));
  EXPECT_EQ(writes_after(5000), "");
  EXPECT_EQ(writes_for(kCritical), "-a-1");
}

TEST_F(CheckedRegistry, ARecoveryOrAStallPostponesDeregistration) {
  put("s/web/a", instance(R"("ttl_ms":10,"deregister_after_ms":1000)"));
  EXPECT_EQ(writes_after(999), "");
  put("s/_health/web/a/1", "passing");
  put("s/_health/web/a/1", "");
  EXPECT_EQ(writes_after(999), "+_last_failure");
  EXPECT_EQ(writes_after(999, clock_.monotonic()), "");
  EXPECT_EQ(writes_after(100), "-a-1-_last_failure");
}

TEST_F(CheckedRegistry, TheLeaderLeavesTheInstancesOfAnAgentToIt) {
  put("s/web/a@n", R"({"host":"10.0.0.1","consul":{"agent":true},"checks":[
      {"id":"p","tcp":true},{"id":"t","ttl_ms":10,"deregister_after_ms":1000}]})");
  EXPECT_EQ(writes_after(600'000), "");
  EXPECT_TRUE(runs_at_once_.empty());
  for (const char* node : {"other", "n"}) {
    Subjects agent(registry_, clock_, this, {node});
    agent.commit(true);
    clock_.advance_ms(1000);
    EXPECT_EQ(agent.take_plans({}).size(), runs_at_once_.size());
  }
  EXPECT_EQ(runs_at_once_.size(), 1U);
}

TEST_F(CheckedRegistry, ANewLeaderFindsAllProbesAndOrphansOfALargeRegistry) {
  clear();
  for (int i = 0; i < 5000; ++i) {
    load(fmt::format("s/web/{}", i), instance(R"("tcp":true)"), 1);
    load(fmt::format("s/_health/web/{}/1", i), "passing x", 2);
  }
  load("s/_health/web/gone/z", "passing", 2);
  subjects_.commit(true);
  for (int i = 0; i < 3; ++i) subjects_.survey();
  EXPECT_EQ(runs_at_once_.size(), 5000U);
  EXPECT_EQ(writes_after(5000), "-z");
}

TEST(CheckSettings, JudgeAnUnspecifiedAddressAsLoopback) {
  const auto allows = [](std::vector<std::string> networks, const char* host) {
    Config::Services options;
    options.check_networks = std::move(networks);
    return Settings::from(options)->allows(net::resolve({host, 80, {}}, true)->front());
  };
  for (const char* host : {"0.0.0.0", "::ffff:0.0.0.0", "::"}) {
    EXPECT_FALSE(allows({"0.0.0.0/8", "::/128"}, host)) << host;
    EXPECT_TRUE(allows({"127.0.0.1", "::1"}, host)) << host;
  }
}

}  // namespace
}  // namespace kvorum::checks

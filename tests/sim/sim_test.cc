// Runs new seeds for KVORUM_SIM_SECONDS (5) of real time, and every seed that ever found a bug.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <string>

#include "tests/base/sanitized.h"
#include "tests/sim/campaign.h"
#include "tests/sim/fleet/disasters.h"

namespace kvorum::sim {
namespace {

using Clock = std::chrono::steady_clock;

// Sanitizers add little to long runs.
std::chrono::milliseconds time_for_new_seeds() {
  const char* value = std::getenv("KVORUM_SIM_SECONDS");
  const uint64_t seconds = value == nullptr ? 5 : std::strtoul(value, nullptr, 10);
  return std::chrono::milliseconds(seconds * scaled(1000, 1000, 50));
}

TEST(Fleets, RecoverIfOnlyAReplicaHasTheSnapshotOfALostLeader) {
  fleet::Report sum;
  for (uint64_t seed = 1; sum.deadlocks == 0; ++seed) {
    ASSERT_LT(seed, 200U) << "no takeover has met a majority that can elect nobody";
    const auto failure = fleet::failure_of({.seed = seed, .loses_founder = true}, sum);
    ASSERT_FALSE(failure) << *failure;
  }
}

TEST(Fleets, NeverGoOnAsTwoClustersUnnoticed) {
  const auto end = Clock::now() + time_for_new_seeds() / 5;
  fleet::Report sum;
  const auto saw_everything = [&sum] {
    return sum.takeovers > 0 && sum.splits > 0 && sum.stops > 0 && sum.refused_surveys > 0 &&
           sum.yields > 0 && sum.decisions > 0;
  };
  for (uint64_t seed = new_seed(); Clock::now() < end || (!saw_everything() && sum.runs < 400);
       ++seed) {
    const std::optional<std::string> failure = fleet::failure_of({seed}, sum);
    ASSERT_FALSE(failure) << *failure;
  }
  fmt::print("{}\n", sum.text());
  EXPECT_TRUE(saw_everything());
}

TEST(Simulation, KeepsEveryPromise) {
  const std::chrono::milliseconds time = time_for_new_seeds() * 3 / 5;
  const auto begin = Clock::now();
  SimulationOptions options;
  options.seed = new_seed();
  SimulationReport sum;
  uint64_t runs = 0;
  for (; Clock::now() - begin < time; ++runs, ++options.seed) {
    options.working_set_percent = runs % 4 == 3 ? SimulationOptions().working_set_percent : 100;
    const std::optional<std::string> failure = failure_of(options, sum);
    ASSERT_FALSE(failure) << *failure;
  }
  const std::chrono::duration<double> elapsed = Clock::now() - begin;
  fmt::print("{}\n", describe(sum, runs, elapsed.count()));
  EXPECT_GT(sum.acknowledged, 0U);
  EXPECT_GT(sum.reads, 0U);
  EXPECT_GT(sum.crashes, 0U);
}

TEST(Simulation, CrashesWithinWriteBacksAndLoadsWhatWasEvicted) {
  SimulationOptions options;
  options.working_set_percent = 100;
  SimulationReport sum;
  const WorkingCounts& counts = sum.working;
  for (options.seed = 1; options.seed <= 20; ++options.seed) {
    const std::optional<std::string> failure = failure_of(options, sum);
    ASSERT_FALSE(failure) << *failure;
    if (counts.crashes > 0 && counts.evicted > 0) break;
  }
  EXPECT_GT(counts.write_backs, 0U);
  EXPECT_GT(counts.crashes, 0U);
  EXPECT_GT(counts.loads, 0U);
  EXPECT_GT(counts.evicted, 0U);
}

TEST(Simulation, MovesTheVotersBetweenSites) {
  SimulationOptions options;
  options.replicas = 3;
  SimulationReport sum;
  for (options.seed = 1; options.seed <= 20 && sum.site_moves < 3; ++options.seed) {
    const std::optional<std::string> failure = failure_of(options, sum);
    ASSERT_FALSE(failure) << *failure;
  }
  EXPECT_GE(sum.site_moves, 3U);
}

TEST(Simulation, KeepsEveryPromiseBesideACache) {
  const auto begin = Clock::now();
  SimulationOptions options;
  options.hazards.eviction = true;
  SimulationReport sum;
  const auto saw_everything = [&sum] {
    return sum.evictions > 0 && sum.cache_hits > 0 && sum.cache_changes_told > 0 &&
           sum.cache_losses > 0;
  };
  // In long runs, the other test of new seeds gets most of the time.
  const auto end = begin + time_for_new_seeds() / 5;
  uint64_t runs = 0;
  for (options.seed = new_seed(); Clock::now() < end || (!saw_everything() && runs < 40);
       ++runs, ++options.seed) {
    const std::optional<std::string> failure = failure_of(options, sum);
    ASSERT_FALSE(failure) << *failure;
  }
  const std::chrono::duration<double> elapsed = Clock::now() - begin;
  fmt::print("{}\n", describe(sum, runs, elapsed.count()));
  EXPECT_TRUE(saw_everything());
}

TEST(Simulation, KeepsEveryPromiseOfEtcd) {
  const auto begin = Clock::now();
  SimulationOptions options;
  options.hazards.etcd = true;
  SimulationReport sum;
  const auto saw_everything = [&etcd = sum.etcd] {
    return etcd.old_reads > 0 && etcd.lease_ends > 0 && etcd.events > 0 && etcd.progress > 0 &&
           etcd.compacted_watches > 0;
  };
  const auto end = begin + time_for_new_seeds() / 5;
  uint64_t runs = 0;
  for (options.seed = new_seed(); Clock::now() < end || (!saw_everything() && runs < 40);
       ++runs, ++options.seed) {
    options.working_set_percent = runs % 2 == 0 ? 100 : SimulationOptions().working_set_percent;
    const std::optional<std::string> failure = failure_of(options, sum);
    ASSERT_FALSE(failure) << *failure;
  }
  const std::chrono::duration<double> elapsed = Clock::now() - begin;
  fmt::print("{}\n", describe(sum, runs, elapsed.count()));
  EXPECT_TRUE(saw_everything());
}

TEST(CostlySimulation, KeepsEveryPromiseWithFiftyReplicas) {
  SimulationOptions options;
  options.replicas = 50;
  options.working_set_percent = 0;
  options.seed = 1;
  SimulationReport sum;
  const std::optional<std::string> failure = failure_of(options, sum);
  ASSERT_FALSE(failure) << *failure;
  EXPECT_GT(sum.nodes, 50U);
  EXPECT_GT(sum.acknowledged, 0U);
}

TEST(CostlySimulation, PassesEverySeedThatFailedOnce) {
  std::ifstream file(SIM_SEEDS);
  ASSERT_TRUE(file.is_open());
  SimulationReport sum;
  for (std::string line; std::getline(file, line);) {
    if (line.empty() || line[0] == '#') continue;
    SimulationOptions options;
    options.seed = std::stoull(line);
    const std::optional<std::string> failure = failure_of(options, sum);
    EXPECT_FALSE(failure) << *failure;
  }
}

TEST(Simulation, IsTheSameForTheSameSeed) {
  for (int seed = scaled(3, 3, 4); seed <= 4; ++seed) {
    SimulationOptions options;
    options.hazards.etcd = seed == 3;
    options.seed = static_cast<uint64_t>(seed);
    SimulationReport first;
    SimulationReport second;
    EXPECT_EQ(failure_of(options, first), failure_of(options, second));
    EXPECT_EQ(first.events, second.events);
    EXPECT_EQ(first.messages, second.messages);
    EXPECT_EQ(first.reads, second.reads);
  }
}

}  // namespace
}  // namespace kvorum::sim

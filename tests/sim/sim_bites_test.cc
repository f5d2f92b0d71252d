// Each deliberate bug must be found within a limited number of seeds. Without a bug, the same seeds
// find nothing (sim_test), so it is really the bug that is found.
// The search takes minutes, so the seeds of bites.txt are tried first. A change of behaviour can
// make them miss. The test then searches, and writes a new bites.txt into the build tree.
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <optional>
#include <string>

#include "tests/sim/campaign.h"
#include "tests/sim/fleet/disasters.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kSeedsMax = 1000;

// By the name of the mutation. Each line of a file has a name and a seed.
using KnownSeeds = std::map<std::string, uint64_t>;

KnownSeeds read_known_seeds(const char* path) {
  KnownSeeds seeds;
  std::ifstream file(path);
  std::string name;
  for (uint64_t seed = 0; file >> name >> seed;) seeds[name] = seed;
  return seeds;
}

void remember_seed(const std::string& name, uint64_t seed) {
  KnownSeeds seeds = read_known_seeds(SIM_BITES_FOUND);
  seeds[name] = seed;
  std::ofstream file(SIM_BITES_FOUND);
  for (const auto& [each, known] : seeds) file << each << ' ' << known << '\n';
}

class Bites : public testing::TestWithParam<MutationName> {
 protected:
  bool found_by(uint64_t seed) {
    SimulationOptions options;
    options.seed = seed;
    options.mutation = GetParam().mutation;
    // For the other mutations, a slow request proves nothing.
    options.liveness = GetParam().delays;
    options.hazards.scripts = GetParam().needs_scripts;
    SimulationReport sum;
    const std::optional<std::string> failure = failure_of(options, sum);
    if (!failure) return false;
    fmt::print("{} with seed {}: {}\n", name_, seed, *failure);
    remember_seed(name_, seed);
    return true;
  }

  const std::string name_{GetParam().name};
};

TEST_P(Bites, WithinABoundedNumberOfSeeds) {
  for (const char* path : {SIM_BITES, SIM_BITES_FOUND}) {
    const KnownSeeds known = read_known_seeds(path);
    if (known.contains(name_) && found_by(known.at(name_))) return;
  }
  fmt::print("searching; to save this time, copy {} to {} afterwards\n", SIM_BITES_FOUND,
             SIM_BITES);
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    if (found_by(seed)) return;
  }
  FAIL() << name_ << " was not found in " << kSeedsMax << " seeds";
}

INSTANTIATE_TEST_SUITE_P(Simulation, Bites, testing::ValuesIn(kMutations),
                         [](const testing::TestParamInfo<MutationName>& info) {
                           return std::string(info.param.name);
                         });

TEST(FleetBites, EachBugBreaksItsGuarantee) {
  for (const fleet::BugName& each : fleet::kBugs) {
    fleet::Report sum;
    std::string failure;
    while (failure.find(each.found_as) == std::string::npos) {
      ASSERT_LT(sum.runs, kSeedsMax) << each.name << " was not found";
      failure = fleet::failure_of({sum.runs + 1, each.bug}, sum).value_or("");
    }
    fmt::print("{}: {}\n", each.name, failure);
    EXPECT_EQ(fleet::failure_of({sum.runs}, sum), std::nullopt) << "without " << each.name;
  }
}

}  // namespace
}  // namespace kvorum::sim

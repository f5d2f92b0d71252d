// The steps of a script decide whether it is stopped, and they depend on the archives of Lua, cjson
// and bitop that were linked. A build that fails here must not share a cluster or a data folder
// with other builds.

#include <fstream>
#include <sstream>

#include "base/feature_level.h"
#include "script_fixture.h"

namespace kvorum::script {
namespace {

struct CountedSample {
  std::string source;
  Words outcomes;  // by cost model
};

std::string read_testdata(const std::string& name) {
  std::ostringstream text;
  text << std::ifstream(KVORUM_SCRIPT_TESTDATA "/" + name).rdbuf();
  return text.str();
}

// step_counts.txt describes its format.
std::vector<CountedSample> read_counted_samples() {
  std::vector<CountedSample> samples;
  std::istringstream lines(read_testdata("step_counts.txt"));
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(' ') && !samples.empty()) {
      std::istringstream outcomes(line);
      for (std::string each; outcomes >> each;) samples.back().outcomes.push_back(each);
    } else if (!line.empty() && !line.starts_with('#')) {
      samples.push_back({line, {}});
    }
  }
  return samples;
}

class StepCounts : public ScriptTest {
 protected:
  void expect_outcomes(FeatureLevel level, size_t column) {
    constexpr std::string_view kPlaceholder = "SAMPLE";
    limits_ = {.script_steps_max = 100'000'000, .script_bytes_max = 64 << 20};
    store_.set_feature_level(level);
    const std::string frame = read_testdata("step_counts.lua");
    const std::vector<CountedSample> samples = read_counted_samples();
    ASSERT_FALSE(samples.empty());
    for (const auto& [source, outcomes] : samples) {
      std::string script = frame;
      const std::string digest =
          eval(script.replace(frame.find(kPlaceholder), kPlaceholder.size(), source));
      const std::string outcome = fmt::format("{}/{}", run.script_steps, digest);
      const std::string recorded = column < outcomes.size() ? outcomes[column] : "";
      EXPECT_EQ(outcome, recorded) << source;
    }
  }
};

TEST_F(StepCounts, AreAsRecordedForTheFirstCostModel) {
  expect_outcomes(kScripts, 0);
}

TEST_F(StepCounts, AreAsRecordedForTheAnySizeCostModel) {
  expect_outcomes(kAnySize, 1);
}

TEST_F(StepCounts, AreAsRecordedForTheRedis8CostModel) {
  expect_outcomes(kRedis8, 2);
}

TEST_F(StepCounts, AreAsRecordedAtTheLastLevelOfTheRedis8CostModel) {
  expect_outcomes(kSites, 2);
}

TEST_F(StepCounts, AreAsRecordedAtTheHighestLevel) {
  expect_outcomes(kFeatureLevelMax, 3);
}

}  // namespace
}  // namespace kvorum::script

#include <string>
#include <vector>

#include "base/feature_level.h"
#include "script_fixture.h"

namespace kvorum::script {
namespace {

// The microseconds since the time at which a CommandRunner starts.
constexpr const char* kMicroseconds =
    "local function now() local t = redis.call('time') return (t[1] - 1.7e9) * 1e6 + t[2] end ";

class ScriptTime : public ScriptTest {
 protected:
  static Words script(const std::string& body, const char* command = "EVAL") {
    return {command, kMicroseconds + body, "0"};
  }
  const Words writer_ = script("redis.call('incr', 'n') return now()");
};

TEST_F(ScriptTime, AdvancesWithEachScriptAlsoBeyondItsMillisecond) {
  const Words replies = apply(std::vector<Words>(1200, writer_));
  for (size_t i = 0; i < replies.size(); ++i) ASSERT_EQ(replies[i], std::to_string(i));
  EXPECT_EQ(apply({writer_}), Words{"1200"});
  run.now += 1;
  EXPECT_EQ(run.exec({writer_, writer_}), "[1201, 1202]");
  run.now += 1;
  EXPECT_EQ(apply({writer_}), Words{"2000"});
}

TEST_F(ScriptTime, StandsStillWithinAScript) {
  EXPECT_EQ(apply({writer_, script("return {now(), now()}")}), (Words{"0", "[1, 1]"}));
}

TEST_F(ScriptTime, IsTheSameWhenAnEntryIsExecutedAgain) {
  const Words replies = apply({writer_, script("now() while true do end"), writer_});
  EXPECT_GT(run.retries, 0U);
  EXPECT_EQ(replies[0], "0");
  EXPECT_EQ(replies[2], "1");
}

TEST_F(ScriptTime, IsNotEarlierForAReaderAndSurvivesFlushes) {
  apply({writer_, writer_, {"FLUSHALL"}, {"SCRIPT", "FLUSH"}, {"FUNCTION", "FLUSH"}});
  EXPECT_EQ(run.run(script("return now()", "EVAL_RO")), "1");
  EXPECT_EQ(apply({writer_}), Words{"2"});
}

TEST_F(ScriptTime, HasWholeMillisecondsBelowItsLevel) {
  store_.set_feature_level(first_level_with(&FeatureLevel::has_script_microseconds).previous());
  EXPECT_EQ(apply({writer_, writer_}), (Words{"0", "0"}));
}

}  // namespace
}  // namespace kvorum::script

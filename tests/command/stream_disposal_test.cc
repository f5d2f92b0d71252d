// The stream commands of Redis 8: what depends on time, feature levels and the store. Their plain
// replies are in tests/clients/current_commands/streams.txt.
#include "base/feature_level.h"
#include "command_fixture.h"
#include "memory_store.h"

namespace kvorum::command::testing {
namespace {

void add_three_pending_entries(CommandRunner& run) {
  for (const char* id : {"1", "2", "3"}) run.run({"XADD", "s", id, "f", "v"});
  run("XGROUP CREATE s g 0");
  run("XREADGROUP GROUP g c STREAMS s >");
}

class StreamDisposal : public CommandTest {};
KVORUM_COMMAND_TESTS(StreamDisposal);

TEST_P(StreamDisposal, KeepsTheOldErrorsBelowItsLevel) {
  store_.set_feature_level(kRedis8.previous());
  add_three_pending_entries(run);
  const std::string invalid_id = run("XDEL s x");
  expect_replies(run, {{"XADD s ACKED * f v", invalid_id},
                       {"XADD s IDMP p m * f v", invalid_id},
                       {"XREAD STREAMS s +", invalid_id},
                       {"XREADGROUP GROUP g c STREAMS s +", invalid_id},
                       {"XTRIM s MAXLEN 0 DELREF", "(error) ERR syntax error"},
                       {"XREADGROUP GROUP g c CLAIM 0 STREAMS s >", "(error) ERR syntax error"}});
}

TEST_P(StreamDisposal, TellsWatchersOfTheGapsThatATrimLeaves) {
  add_three_pending_entries(run);
  run("XACK s g 1 3");
  EXPECT_EQ(run("XTRIM s MAXLEN 0 ACKED"), "2");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xtrim 6-0 s=2-0", "xdel 6-1 s=3-0"}));
}

TEST_P(StreamDisposal, ClaimsTheEntryThatIsIdleLongest) {
  add_three_pending_entries(run);
  run.now += 10;
  run("XCLAIM s g c 0 1");
  run("XDEL s 2");
  run.now += 10;
  const std::string_view claim = "XREADGROUP GROUP g d COUNT 1 CLAIM 10 STREAMS s >";
  expect_replies(run, {{claim, R"([["s", [["3-0", ["f", "v"], 20, 1]]]])"},
                       {claim, R"([["s", [["1-0", ["f", "v"], 10, 2]]]])"}});
  EXPECT_EQ(run.raw(words(claim)), "*-1\r\n");
}

TEST_P(StreamDisposal, ForgetsTheMessagesOfProducersAfterTheirTime) {
  const auto add_all = [this] {
    for (int i = 0; i < 20; ++i) run("XADD s IDMP p " + std::to_string(i) + " * f v");
    return run("XLEN s");
  };
  add_all();
  run.now += 100'000;
  EXPECT_EQ(add_all(), "20");
  ++run.now;
  EXPECT_NE(run("XINFO STREAM s").find(R"("pids-tracked", 0, "iids-tracked", 0)"),
            std::string::npos);
  run("XADD s IDMP p 15 * f v");
  EXPECT_EQ(add_all(), "40");
  EXPECT_NE(run("XINFO STREAM s").find(R"("pids-tracked", 1, "iids-tracked", 20)"),
            std::string::npos);
}

TEST(StreamDisposalRetries, GiveTheSameResultWhereverATransactionFails) {
  const auto outcome = [](uint64_t failing_step) {
    MemoryStore store;
    CommandRunner run(store);
    add_three_pending_entries(run);
    std::string replies;
    for (const char* line :
         {"XCFGSET s IDMP-MAXSIZE 1", "XADD s IDMP p a * f v", "XADD s IDMPAUTO p * f v",
          "XNACK s g FAIL IDS 2 3 1", "XDEL s 3", "XREADGROUP GROUP g d CLAIM 0 STREAMS s >",
          "XACK s g 2", "XTRIM s MAXLEN 0 ACKED", "XACKDEL s g ACKED IDS 1 1",
          "XDELEX s DELREF IDS 1 3", "XTRIM s MAXLEN 1 DELREF", "XGROUP DELCONSUMER s g d"}) {
      store.fail_change(failing_step);
      replies += run(line);
    }
    return replies + run.contents();
  };
  const std::string expected = outcome(0);
  for (uint64_t step = 1; step < 80; ++step) EXPECT_EQ(outcome(step), expected) << step;
}

}  // namespace
}  // namespace kvorum::command::testing

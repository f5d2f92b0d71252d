// Below kAnySize, writes whose cost does not follow from their length have limits, which must never
// change. And whatever they remove and return must arrive.
#include "base/feature_level.h"
#include "command/batch.h"
#include "command_fixture.h"

namespace kvorum::command::testing {
namespace {

class WriteLimits : public CommandTest {
 protected:
  WriteLimits() { store_.set_feature_level(kAnySize.previous()); }

  // One log entry.
  std::vector<std::string> run_together(int times, const Words& command) {
    const std::vector<std::string_view> args(command.begin(), command.end());
    BatchBuilder batch;
    for (int i = 0; i < times; ++i) batch.add(args);
    return run.apply(batch.take());
  }
  // Elements that are too long to share a block.
  void push_long(int elements) {
    constexpr int kEach = 500;
    for (int pushed = 0; pushed < elements; pushed += kEach) {
      Words push = {"RPUSH", "l"};
      for (int i = pushed; i < std::min(elements, pushed + kEach); ++i) {
        push.push_back(std::to_string(i) + std::string(1000, ' '));
      }
      run.run(push);
    }
  }
  std::string number_at(int index) {
    return run.run({"LINDEX", "l", std::to_string(index)}).substr(1, 4);
  }
};
KVORUM_COMMAND_TESTS(WriteLimits);

class HugeWrites : public WriteLimits {};
KVORUM_COSTLY_COMMAND_TESTS(HugeWrites);

// The replies of one entry have a maximum size, which six of these elements exceed. If the write is
// also as heavy as its element, the entry is executed in parts, and only the first can return much.
TEST_P(HugeWrites, RemoveNothingThatTheyCannotReturn) {
  const std::string element(6 << 20, 'x');
  struct Pop {
    Words add;
    Words pop;
    int returned;
  };
  const std::vector<Pop> pops = {
      {{"RPUSH", "k"}, {"LPOP", "k"}, 5},
      {{"RPUSH", "k"}, {"BRPOP", "k", "0"}, 5},
      {{"RPUSH", "k"}, {"BLMPOP", "0", "1", "k", "LEFT"}, 5},
      {{"RPUSH", "k"}, {"RPOPLPUSH", "k", "other"}, 1},
      {{"ZADD", "k", "1"}, {"BZPOPMIN", "k", "0"}, 1},
      {{"ZADD", "k", "1"}, {"ZMPOP", "1", "k", "MAX"}, 1},
  };
  for (const auto& [add, pop, expected] : pops) {
    for (int i = 0; i < 7; ++i) {
      Words words = add;
      words.push_back(std::to_string(i) + element);
      run.run(words);
    }
    int returned = 0;
    for (const std::string& reply : run_together(7, pop)) {
      if (reply.size() > element.size()) {
        ++returned;
      } else {
        EXPECT_TRUE(reply.starts_with("-TRYAGAIN")) << reply;
      }
    }
    EXPECT_EQ(returned, expected) << pop[0];
    EXPECT_EQ(run(add[0] == "ZADD" ? "ZCARD k" : "LLEN k"), std::to_string(7 - returned)) << pop[0];
    run("DEL k other");
  }
}

TEST_P(WriteLimits, RemoveManyElementsOfAListInSteps) {
  constexpr int kMost = 4000;
  push_long(2 * kMost + 100);
  const std::string refused = run.run({"LTRIM", "l", std::to_string(kMost + 50), "-1"});
  EXPECT_TRUE(refused.starts_with("(error) ERR all other writes would wait")) << refused;
  EXPECT_EQ(run("LLEN l"), std::to_string(2 * kMost + 100));
  EXPECT_EQ(run.run({"LTRIM", "l", "100", std::to_string(kMost + 200)}), "OK");
  EXPECT_EQ(run("LLEN l"), std::to_string(kMost + 101));
  EXPECT_EQ(number_at(0), "100 ");
  EXPECT_EQ(number_at(-1), std::to_string(kMost + 200));
  EXPECT_EQ(run.run({"LTRIM", "l", "10", std::to_string(kMost)}), "OK");
  EXPECT_EQ(number_at(0), "110 ");
  EXPECT_EQ(number_at(-1), std::to_string(kMost + 100));
  EXPECT_EQ(run("LTRIM l 1000 2999"), "OK");
  EXPECT_EQ(run("LLEN l"), "2000");
  EXPECT_EQ(number_at(0), "1110");
  EXPECT_EQ(number_at(1234), "2344");
}

TEST_P(WriteLimits, RemoveNoConsumerWithVeryManyPendingEntries) {
  run("XGROUP CREATE s g 0 MKSTREAM");
  run_together(4001, {"XADD", "s", "*", "f", "v"});
  for (int i = 0; i < 10; ++i) run("XREADGROUP GROUP g c COUNT 1000 STREAMS s >");
  const std::string refused = run("XGROUP DELCONSUMER s g c");
  EXPECT_NE(refused.find("has 4001 pending entries"), std::string::npos) << refused;
  EXPECT_EQ(run.run({"XACK", "s", "g", std::to_string(run.now) + "-0"}), "1");
  EXPECT_EQ(run("XGROUP DELCONSUMER s g c"), "4000");
  EXPECT_EQ(run("XPENDING s g"), "[0, (nil), (nil), (nil array)]");
}

TEST_P(WriteLimits, LowerCounts) {
  Words push = {"RPUSH", "l"};
  Words add = {"SADD", "t"};
  Words scored = {"ZADD", "z"};
  for (int i = 0; i < 5100; ++i) {
    push.push_back(std::to_string(i));
    add.push_back(std::to_string(i));
    scored.insert(scored.end(), 2, std::to_string(i));
  }
  for (const Words& command : {push, add, scored}) run.run(command);
  for (const char* line : {"RPOP l 5100", "SPOP t 5100", "ZPOPMIN z 5100"}) run(line);
  expect_replies(run, {{"LLEN l", "100"}, {"SCARD t", "100"}, {"ZCARD z", "100"}});
  EXPECT_NE(run("SRANDMEMBER t -1048577").find("between -1048576 and"), std::string::npos);
  run("XGROUP CREATE s g 0 MKSTREAM");
  run_together(2100, {"XADD", "s", "*", "f", "v"});
  run("XREADGROUP GROUP g c STREAMS s >");
  EXPECT_TRUE(run("XPENDING s g").starts_with("[2000, "));
  run("XREADGROUP GROUP g c STREAMS s >");
  run("XAUTOCLAIM s g other 0 0 COUNT 2100");
  EXPECT_EQ(run("XGROUP DELCONSUMER s g other"), "2000");
}

TEST_P(HugeWrites, TrimVeryLongStreamsInSteps) {
  constexpr int kAtOnce = 50'000;
  for (int i = 0; i < 11; ++i) run_together(kAtOnce / 5, {"XADD", "s", "*", "f", "v"});
  EXPECT_EQ(run("XTRIM s MAXLEN 52000"), std::to_string(kAtOnce));
  EXPECT_EQ(run("XTRIM s MAXLEN 52000"), "8000");
  EXPECT_EQ(run("XLEN s"), "52000");
  EXPECT_EQ(run("XTRIM s MAXLEN 100"), "51900");
  EXPECT_EQ(run("XLEN s"), "100");
}

}  // namespace
}  // namespace kvorum::command::testing

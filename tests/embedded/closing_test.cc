#include <atomic>

#include "test_node.h"

namespace kvorum::test {
namespace {

using namespace std::chrono_literals;

TEST(Closing, FinishesStartedWritesAndEndsBlockedCommands) {
  std::atomic<int> written{0};
  TestNode node;
  const auto pop = node.execute({"BLPOP", "list", "0"});
  const auto read = node.execute({"XREAD", "BLOCK", "0", "STREAMS", "stream", "0"});
  const auto count = [&](const auto& result) { written += result.ok() ? 1 : 0; };
  for (int i = 0; i < 50; ++i) {
    node.execute({"INCR", "k"}).then(count);
    node.execute({"EVAL", "return redis.call('INCR', 'k')", "0"}).then(count);
    node.transact(Transaction().require("lock", std::nullopt).add({"INCR", "k"})).then(count);
  }
  node.close();
  EXPECT_EQ(written, 150);
  EXPECT_EQ(code_of(pop), Code::kUncertain);
  EXPECT_EQ(code_of(read), Code::kClosed);
  EXPECT_EQ(code_of(node.put("k", "late")), Code::kClosed);
  EXPECT_EQ(node.status().state, Status::State::kStopped);
  EXPECT_EQ(node.leading_term(), std::nullopt);
  node.reopen();
  EXPECT_EQ(node.get("k", Consistency::kEventual).value(), "150");
  EXPECT_EQ(node.leading_term(), node.status().term);
}

struct Increments {
  std::optional<Code> note(std::optional<Code> code) {
    if (!code) ++certain;
    if (!code || code == Code::kUncertain) ++possible;
    return code;
  }
  std::atomic<int> certain{0};
  std::atomic<int> possible{0};
};

// Disturbs a node that other threads are using, closes it, and checks what it told them.
void check_outcomes_despite(const std::function<void(const Node&)>& disturb) {
  TestNode node(Options{{"server.io_threads", "2"}});
  Increments done;
  const Transaction step = Transaction().require("lock", std::nullopt).add({"INCR", "k"});
  const std::function<std::optional<Code>()> uses[] = {
      [&] {
        return done.note(code_of(node.execute({"INCR", "k"})));
      },
      [&] { return done.note(code_of(node.transact(step))); },
      [&] { return code_of(node.get("k", Consistency::kEventual)); },
      [&] { return code_of(node.scan("*", 9, {}, Consistency::kLinearizable)); },
      [&] { return code_of(node.watch("k")); },
      [&] {
        EXPECT_TRUE(eventually([&] { return done.certain >= 20; }));
        disturb(node);
        node.close();
        return Code::kClosed;
      }};
  in_threads(2 * std::size(uses), [&](size_t thread) {
    while (uses[thread / 2]() != Code::kClosed) std::this_thread::sleep_for(20us);
  });
  node.reopen();
  const int stored = std::stoi(node.get("k").value().value_or("0"));
  EXPECT_GE(stored, done.certain);
  EXPECT_LE(stored, done.possible);
}

TEST(Closing, MayRaceWithOperations) {
  check_outcomes_despite([](const Node& node) { node.close(); });
}

TEST(Closing, ByShutdownMayRaceWithOperations) {
  check_outcomes_despite([](const Node& node) { (void)node.execute({"SHUTDOWN"}).wait(); });
}

TEST(Closing, OfSessionsMayRaceWithOperations) {
  check_outcomes_despite([](const Node& node) {
    for (int i = 0; i < 100; ++i) (void)node.execute({"CLIENT", "KILL", "TYPE", "normal"}).wait();
  });
}

}  // namespace
}  // namespace kvorum::test

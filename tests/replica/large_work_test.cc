#include "replica/consensus/large_work.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <utility>

#include "tests/replica/lone_stages.h"

namespace kvorum::replica {
namespace {

class LargeWorkTest : public testing::Test {
 protected:
  static raft::Core new_core() {
    raft::CoreOptions options;
    options.id = raft::NodeId(1);
    return {options, {}};
  }
  // Returns how many of the ticks count towards timeouts.
  uint64_t pass(int ticks) {
    const uint64_t before = work_.patient_tick();
    for (int i = 0; i < ticks; ++i) {
      ticks_.advance(core_, now_);
      work_.tick();
      now_ += options_.tick;
    }
    return work_.patient_tick() - before;
  }
  void log(uint64_t token, size_t bytes) {
    auto entry = std::make_shared<raft::Entry>();
    entry->data.resize(bytes);
    work_.logging({raft::WriteToken(token), {}, {std::move(entry)}});
  }

  RaftStageOptions options_;
  Monotonic now_ = std::chrono::seconds(1);
  raft::Core core_ = new_core();
  Ticks ticks_{options_, now_};
  NodeState state_;
  NoPeers peers_;
  ManualClock clock_;
  NoClients clients_;
  LargeWork work_{StageContext{core_, options_, ticks_, clock_, state_, clients_, peers_}};
};

TEST_F(LargeWorkTest, ExcusesAMessageOnlyWhileItsPiecesArrive) {
  EXPECT_EQ(pass(100), 100U);
  for (int piece = 0; piece < 2; ++piece) {
    work_.receiving();
    EXPECT_EQ(pass(6), 6U);
  }
  work_.receiving();
  EXPECT_EQ(pass(50), 0U);
  EXPECT_EQ(Monotonic(state_.excused_ns.load()), 50 * options_.tick);
  pass(50);
  EXPECT_EQ(pass(100), 100U);
}

TEST_F(LargeWorkTest, ExcusesTheDiskUntilALargeEntryIsWrittenOrOverdue) {
  log(1, 1000);
  EXPECT_EQ(pass(10), 10U);
  log(2, 8 << 20);
  work_.persisted(raft::WriteToken(1));
  EXPECT_GT(pass(12), 8U);
  EXPECT_EQ(pass(10), 0U);
  work_.persisted(raft::WriteToken(2));
  EXPECT_EQ(pass(10), 10U);
  log(3, 8 << 20);
  pass(12);
  EXPECT_EQ(pass(87), 0U);
  EXPECT_EQ(pass(10), 10U);
}

TEST_F(LargeWorkTest, ExcusesAnEntryOnlyWhileItsThreadWorks) {
  const auto work_and_pass = [this] {
    const Monotonic until = state_.executing.processor_time().value() + options_.tick;
    while (state_.executing.processor_time().value() < until) {
    }
    return pass(11);
  };
  state_.executing.begin();
  work_and_pass();
  work_and_pass();
  EXPECT_EQ(work_and_pass(), 0U);
  pass(22);
  EXPECT_EQ(pass(100), 100U) << "it hangs";
}

TEST_F(LargeWorkTest, DoesNotExcuseForever) {
  for (int piece = 0; piece < 2500; ++piece) {
    work_.receiving();
    pass(5);
  }
  work_.receiving();
  EXPECT_EQ(pass(5), 5U);
}

TEST_F(LargeWorkTest, OnlySlowsTimeoutsDuringALongSeriesOfEntries) {
  const auto receive_for = [this](int ticks) {
    uint64_t counted = 0;
    for (int i = 0; i < ticks; ++i) {
      work_.receiving();
      counted += pass(1);
    }
    return counted;
  };
  for (int entry = 0; entry < 10; ++entry) {
    receive_for(3200);
    state_.applied_index.fetch_add(1);
  }
  const Monotonic excused(state_.excused_ns.load());
  EXPECT_EQ(receive_for(3200), 100U);
  EXPECT_EQ(Monotonic(state_.excused_ns.load()) - excused, 3100 * options_.tick);
  receive_for(9000);
  EXPECT_EQ(receive_for(100), 100U) << "no entry was applied for two minutes";
}

TEST_F(LargeWorkTest, BelievesOnlyItsLeader) {
  work_.heard(raft::NodeId(2), {"busy"});
  EXPECT_EQ(pass(10), 10U);
}

}  // namespace
}  // namespace kvorum::replica

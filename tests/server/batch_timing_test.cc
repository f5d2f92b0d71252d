#include "server/writes/batch_timing.h"

#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

using namespace std::chrono_literals;
using BatchNext = BatchTiming::Next;

// The second look at a batch that has not grown.
BatchNext when_quiet(BatchTiming& timing, size_t writes, bool in_flight, Monotonic now) {
  timing.decide(writes, in_flight, now);
  return timing.decide(writes, in_flight, now);
}

// The connections have the numbers from 0 on.
void answer(BatchTiming& timing, uint64_t connections, Monotonic now) {
  timing.answered(now);
  for (uint64_t session = 0; session < connections; ++session) timing.expect(session);
}

TEST(BatchTiming, NeverWaitsOnAFastOrSharedDisk) {
  for (const bool sole : {true, false}) {
    BatchTiming timing;
    timing.note_syncs(10, sole ? 2ms : 20ms, sole);
    answer(timing, 50, 1s);
    EXPECT_EQ(when_quiet(timing, 1, true, 1s), BatchNext::kSend);
  }
}

TEST(BatchTiming, LooksForMoreWritesOnlyUnderALightLoad) {
  BatchTiming timing;
  timing.note_syncs(10, 2ms, true);
  EXPECT_EQ(timing.decide(16, false, 1s), BatchNext::kLookAgain);
  EXPECT_EQ(timing.decide(96, false, 1s), BatchNext::kSend);
  timing.sent(96);
  EXPECT_EQ(timing.decide(16, false, 1s), BatchNext::kLookAgain);
  EXPECT_EQ(timing.decide(32, true, 1s), BatchNext::kSend);

  for (const bool sole : {true, false}) {
    BatchTiming slow_or_shared;
    slow_or_shared.note_syncs(10, sole ? 20ms : 2ms, sole);
    EXPECT_EQ(slow_or_shared.decide(96, false, 1s), BatchNext::kLookAgain);
  }
}

TEST(BatchTiming, DoesNotDelayALoneConnection) {
  BatchTiming timing;
  timing.note_syncs(1, 2ms, true);
  for (int write = 0; write < 40; ++write) answer(timing, 1, 1s);
  timing.has_written(0);
  EXPECT_EQ(when_quiet(timing, 1, false, 1s), BatchNext::kSend);
}

TEST(BatchTiming, JoinsTwoGroupsOfWritersOnASlowDisk) {
  BatchTiming timing;
  timing.note_syncs(1, 2ms, true);
  EXPECT_EQ(when_quiet(timing, 10, true, 1s), BatchNext::kAwaitOutcome);
  answer(timing, 10, 1001ms);
  for (uint64_t session = 0; session < 9; ++session) timing.has_written(session);
  EXPECT_EQ(when_quiet(timing, 19, false, 1001ms), BatchNext::kLookAgain);
  timing.has_written(9);
  EXPECT_EQ(when_quiet(timing, 20, false, 1001ms), BatchNext::kSend);
}

TEST(BatchTiming, GivesUpOnWritersThatStayAwayAndOnADiskThatHangs) {
  BatchTiming timing;
  timing.note_syncs(1, 10s, true);
  answer(timing, 10, 1s);
  EXPECT_EQ(when_quiet(timing, 5, false, 1s), BatchNext::kLookAgain);
  EXPECT_EQ(timing.decide(5, false, 1001ms), BatchNext::kSend);
  timing.sent(5);
  EXPECT_EQ(when_quiet(timing, 5, true, 2s), BatchNext::kAwaitOutcome);
  EXPECT_EQ(timing.decide(5, true, 2020ms), BatchNext::kSend);
}

TEST(BatchTiming, GroupsCommitsOnlyWhileTheDiskTakesMostOfOne) {
  BatchTiming timing;
  timing.note_commit(30ms);
  timing.note_syncs(1, 2ms, true);
  EXPECT_FALSE(timing.groups_commits());
  timing.note_commit(30ms);
  timing.note_commit(3ms);
  timing.note_syncs(2, 4ms, true);
  EXPECT_TRUE(timing.groups_commits());
}

}  // namespace
}  // namespace kvorum::server

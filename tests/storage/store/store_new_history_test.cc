#include <gtest/gtest.h>

#include <vector>

#include "storage/store/new_history.h"

namespace kvorum::storage {
namespace {

constexpr UnixMillis kSomeMonday = 1'800'000'000'000;

AppliedState continued(const HistoryStart& start, uint64_t writes) {
  AppliedState state;
  state.revision = start.revision + writes;
  state.serial_offset = start.serial_offset;
  return state;
}

bool has_newer_serial(const AppliedState& state, const AppliedState& than) {
  const uint32_t step = static_cast<uint32_t>(state.revision - than.revision) +
                        state.serial_offset - than.serial_offset;
  return static_cast<int32_t>(step) > 0;
}

TEST(NewHistory, FollowsWhateverWasRestoredBefore) {
  // The second origin was restored three times by a version that added 2^42.
  for (const uint64_t origin : {uint64_t{0}, uint64_t{3} << 42, uint64_t{4'000'000'000}}) {
    std::vector<AppliedState> backups{continued({origin, 0}, 10), continued({origin, 0}, 5000)};
    AppliedState running = continued({origin, 0}, 90'000);
    UnixMillis now = kSomeMonday;
    for (const size_t chosen : {1U, 0U, 0U, 2U, 1U, 5U, 3U}) {
      now += 60'000;
      const auto start = choose_history_start(backups[chosen], now, std::nullopt);
      ASSERT_TRUE(start);
      EXPECT_GT(start->revision, running.revision);
      EXPECT_TRUE(has_newer_serial(continued(*start, 0), running));
      backups.push_back(continued(*start, 1000));
      running = continued(*start, 500'000);
    }
  }
}

TEST(NewHistory, NeedsABoundIfTheClockIsEvidentlyWrong) {
  AppliedState state;
  state.stamp = kSomeMonday;
  for (const UnixMillis now : {UnixMillis{5000}, kSomeMonday - 3'600'000, 3 * kSomeMonday}) {
    EXPECT_FALSE(choose_history_start(state, now, std::nullopt));
    const auto start = choose_history_start(state, now, kSomeMonday * 2000);
    ASSERT_TRUE(start);
    EXPECT_EQ(start->revision, kSomeMonday * 2000 + 1);
  }
}

}  // namespace
}  // namespace kvorum::storage

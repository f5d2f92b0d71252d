#include "server/rdb/save_schedule.h"

#include <gtest/gtest.h>

#include <array>
#include <chrono>

namespace kvorum::server {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr std::array<config::SavePoint, 2> kSavePoints{{{seconds(3600), 1}, {seconds(60), 100}}};

TEST(SaveSchedule, NeedsBothTheAgeAndTheChangesOfOnePoint) {
  SaveSchedule schedule;
  schedule.begin(seconds(10), false);
  EXPECT_FALSE(schedule.is_dump_due(kSavePoints, 100, seconds(69)));
  EXPECT_FALSE(schedule.is_dump_due(kSavePoints, 99, seconds(70)));
  EXPECT_TRUE(schedule.is_dump_due(kSavePoints, 100, seconds(70)));
  EXPECT_TRUE(schedule.is_dump_due(kSavePoints, 1, seconds(3610)));
  EXPECT_FALSE(schedule.is_dump_due(kSavePoints, 0, seconds(3610)));
  schedule.dumped(seconds(3610));
  EXPECT_FALSE(schedule.is_dump_due(kSavePoints, 100, seconds(3669)));
}

TEST(SaveSchedule, ReplacesAnOutdatedDumpAtOnceIfThereArePoints) {
  SaveSchedule schedule;
  schedule.begin(seconds(10), true);
  EXPECT_TRUE(schedule.is_dump_due(kSavePoints, 1, seconds(10)));
  EXPECT_FALSE(schedule.is_dump_due({}, 1, seconds(10)));
}

TEST(SaveSchedule, PausesLongerAfterALongerAttempt) {
  SaveSchedule schedule;
  schedule.begin(seconds(0), true);
  schedule.failed(seconds(1), seconds(1));
  EXPECT_FALSE(schedule.is_dump_due(kSavePoints, 1, seconds(5)));
  EXPECT_TRUE(schedule.is_dump_due(kSavePoints, 1, seconds(6)));
  schedule.failed(seconds(6), seconds(16));
  EXPECT_FALSE(schedule.is_dump_due(kSavePoints, 1, seconds(115)));
  EXPECT_TRUE(schedule.is_dump_due(kSavePoints, 1, seconds(116)));
}

TEST(SaveSchedule, RemovesAnAppendOnlyFileThatIsOldAndOutdated) {
  SaveSchedule schedule;
  EXPECT_FALSE(schedule.is_aof_removal_due(1, minutes(60)));
  schedule.wrote_aof(minutes(60));
  EXPECT_FALSE(schedule.is_aof_removal_due(1, minutes(69)));
  EXPECT_FALSE(schedule.is_aof_removal_due(0, minutes(70)));
  EXPECT_TRUE(schedule.is_aof_removal_due(1, minutes(70)));
  schedule.removed_aof();
  EXPECT_FALSE(schedule.is_aof_removal_due(1, minutes(70)));
}

}  // namespace
}  // namespace kvorum::server

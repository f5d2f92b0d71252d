#include "base/alarm.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>

#include "eventually.h"

namespace kvorum {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

class AlarmTest : public ::testing::Test {
 protected:
  void start() {
    alarm_.start([this] {
      rang_at_ = clock_.monotonic();
      ++rings_;
    });
  }
  bool rings(int count) {
    return eventually([&] { return rings_ == count; });
  }

  const SystemClock clock_{};
  std::atomic<Monotonic> rang_at_{};
  std::atomic<int> rings_{0};
  Alarm alarm_;
};

TEST_F(AlarmTest, RingsOnceForEachSettingAndNotEarly) {
  start();
  for (int count = 1; count <= 3; ++count) {
    const Monotonic at = clock_.monotonic() + milliseconds(2);
    alarm_.set(at);
    ASSERT_TRUE(rings(count));
    EXPECT_GE(rang_at_.load(), at);
  }
}

TEST_F(AlarmTest, ASettingReplacesTheOneBeforeEvenIfItsTimeHasPassed) {
  start();
  alarm_.set(clock_.monotonic() + hours(1));
  alarm_.set(clock_.monotonic() - milliseconds(1));
  EXPECT_TRUE(rings(1));
}

}  // namespace
}  // namespace kvorum

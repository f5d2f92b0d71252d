#include "server/client/waiting/pending_reads.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <utility>
#include <vector>

namespace kvorum::server {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::Pair;
using ::testing::StartsWith;

constexpr seconds kTimeout{5};

class PendingReadsTest : public ::testing::Test, public PendingReadsHost {
 protected:
  PendingReadsTest() {
    session_.id = 7;
    session_.consistency = Consistency::kLinearizable;
  }

  void ask(uint64_t context, bool lease) override { asked_.emplace_back(context, lease); }
  Session* find(uint32_t, uint64_t session_id) override {
    return session_id == session_.id ? &session_ : nullptr;
  }
  void resume(Session&) override { ++resumed_; }

  // The next command reads. It ends at `end`, and nothing after it has arrived.
  uint64_t request(uint64_t end, Monotonic now = seconds(100)) {
    session_.input.command_end = session_.input.received = end;
    points_.request(session_, now);
    points_.finish_turn();
    return asked_.back().first;
  }
  bool may_read(uint64_t end) const { return end <= session_.read_point.granted_to; }

  Session session_;
  PendingReads points_{*this};
  std::vector<std::pair<uint64_t, bool>> asked_;
  int resumed_ = 0;
};

TEST_F(PendingReadsTest, CoverWhatHadArrivedWhateverArrivesLater) {
  const uint64_t context = request(100);
  session_.input.received = 5000;
  points_.answered(context, true, raft::Index(3));
  points_.applied(raft::Index(3));
  EXPECT_EQ(resumed_, 1);
  EXPECT_TRUE(may_read(100));
  EXPECT_FALSE(may_read(101)) << "it came after the leader was asked";
}

TEST_F(PendingReadsTest, AreAskedForOnceInATurn) {
  points_.request(session_, seconds(1));
  points_.request(session_, seconds(1));
  Session other;
  other.id = 8;
  other.consistency = Consistency::kLease;
  points_.request(other, seconds(1));
  points_.finish_turn();
  points_.finish_turn();
  EXPECT_THAT(asked_, ElementsAre(Pair(1, true), Pair(2, false)));
}

TEST_F(PendingReadsTest, WaitForTheirIndexToBeApplied) {
  points_.answered(request(100), true, raft::Index(9));
  points_.applied(raft::Index(8));
  EXPECT_FALSE(may_read(100));
  EXPECT_FALSE(points_.awaits(raft::Index(8)));
  EXPECT_TRUE(points_.awaits(raft::Index(9)));
  points_.applied(raft::Index(10));
  EXPECT_TRUE(may_read(100));
  EXPECT_FALSE(points_.awaits(raft::Index(11)));
}

TEST_F(PendingReadsTest, GoOnWhenASecondAnswerLowersTheirIndex) {
  const uint64_t context = request(100);
  points_.answered(context, true, raft::Index(9));
  points_.answered(context + 1, true, raft::Index(8));
  points_.applied(raft::Index(8));
  EXPECT_FALSE(may_read(100)) << "that answer was for other reads";
  points_.answered(context, true, raft::Index(8));
  points_.applied(raft::Index(8));
  EXPECT_TRUE(may_read(100));
}

TEST_F(PendingReadsTest, AreRefusedWhenTheirIndexIsNotAppliedInTime) {
  points_.answered(request(100, seconds(100)), true, raft::Index(9));
  session_.input.received = 200;
  points_.look_after(seconds(104), kTimeout);
  EXPECT_EQ(resumed_, 0);
  points_.look_after(seconds(105), kTimeout);
  EXPECT_EQ(resumed_, 1);
  EXPECT_EQ(session_.read_point.refused_to, 100U) << "what came later has waited for less";
  EXPECT_THAT(session_.read_point.refusal, StartsWith("TRYAGAIN "));
  EXPECT_FALSE(points_.awaits(raft::Index(9)));
  points_.applied(raft::Index(9));
  EXPECT_FALSE(may_read(100)) << "it was answered already";
}

TEST_F(PendingReadsTest, AreRefusedWhenNobodyAnswersInTime) {
  const uint64_t context = request(100, seconds(100));
  points_.look_after(seconds(105), kTimeout);
  EXPECT_EQ(session_.read_point.refused_to, 100U);
  EXPECT_THAT(session_.read_point.refusal, StartsWith("CLUSTERDOWN "));
  points_.answered(context, true, raft::Index(1));
  points_.applied(raft::Index(1));
  EXPECT_FALSE(may_read(100));
  EXPECT_EQ(resumed_, 1);
}

TEST_F(PendingReadsTest, AreAskedForAgainUntilTheirTimeIsOver) {
  for (int second = 100; second < 105; ++second) {
    points_.answered(request(100, seconds(second)), false, {});
    points_.look_after(seconds(second), kTimeout);
    EXPECT_EQ(session_.read_point.refused_to, 0U);
  }
  EXPECT_EQ(resumed_, 5);
  points_.answered(request(100, seconds(105)), false, {});
  points_.look_after(seconds(105), kTimeout);
  EXPECT_EQ(session_.read_point.refused_to, 100U);
  // The next command has the whole timeout again.
  points_.answered(request(200, seconds(105)), false, {});
  points_.look_after(seconds(109), kTimeout);
  EXPECT_EQ(session_.read_point.refused_to, 100U);
}

TEST_F(PendingReadsTest, HoldForTheConsistencyTheyWereAskedForAlone) {
  session_.consistency = Consistency::kLease;
  points_.answered(request(100), true, raft::Index(1));
  points_.applied(raft::Index(1));
  ASSERT_TRUE(may_read(100));
  session_.choose_consistency(Consistency::kLinearizable, std::nullopt);
  EXPECT_FALSE(may_read(100));
}

TEST_F(PendingReadsTest, ForgetThoseWhoLeft) {
  const uint64_t context = request(100);
  session_.id = 8;
  points_.answered(context, true, raft::Index(1));
  points_.applied(raft::Index(1));
  points_.look_after(seconds(1000), kTimeout);
  EXPECT_EQ(resumed_, 0);
  EXPECT_FALSE(points_.awaits(raft::Index(1)));
}

}  // namespace
}  // namespace kvorum::server

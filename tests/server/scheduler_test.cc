#include "server/client/scheduler/scheduler.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/client/client_context.h"
#include "server/client/scheduler/read_points.h"

namespace kvorum::server {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;
using ::testing::StartsWith;

class ScriptedWaiter final : public Waiter {
 public:
  std::optional<std::string> retry() override {
    ++retries;
    return reply;
  }
  bool stop(Cancel /*why*/) override { return stops; }

  std::optional<std::string> reply;
  int retries = 0;
  bool stops = true;
};

class Scheduling : public ::testing::Test, public ReadPoints::Host {
 protected:
  Scheduling() {
    for (uint32_t slot = 0; slot < sessions_.size(); ++slot) {
      sessions_[slot].slot = slot;
      sessions_[slot].id = 7 + slot;
      sessions_[slot].consistency = Consistency::kLinearizable;
    }
  }

  Monotonic now() const override { return now_; }
  void resume(Session& session) override { resumed_.push_back(session.id); }
  void post_reply(RequestId request, std::string reply) override {
    replies_.emplace_back(request.session.session_id, std::move(reply));
  }
  void listen(std::string_view key, bool awaited) override {
    EXPECT_EQ(awaited, !listened_.contains(std::string(key)));
    awaited ? void(listened_.emplace(key)) : void(listened_.erase(std::string(key)));
  }
  void ask(uint64_t context, bool lease) override { asked_.emplace_back(context, lease); }
  Session* find(SessionReference session) override {
    return sessions_[session.slot].id == session.session_id ? &sessions_[session.slot] : nullptr;
  }
  Monotonic request_time() const override { return now_ - stopped_; }
  Monotonic request_timeout() const override { return 5s; }

  void pass(Monotonic time) {
    now_ += time;
    scheduler_.expire();
  }
  std::shared_ptr<ScriptedWaiter> block(Session& session, Scheduler::Terms terms) {
    auto waiter = std::make_shared<ScriptedWaiter>();
    hold_up(session);
    scheduler_.block(session, waiter, std::move(terms));
    return waiter;
  }
  // The next command reads. It ends at `end`, and nothing after it has arrived.
  uint64_t read(uint64_t end) {
    first_.input.command_end = first_.input.received = end;
    points_.wait(first_);
    points_.finish_turn();
    return asked_.back().first;
  }
  void retry_read() {
    ASSERT_TRUE(scheduler_.take_suspended(first_));
    points_.check_deadline(first_);
  }
  void grant(uint64_t context, uint64_t index, uint64_t applied) {
    points_.answered(context, true, raft::Index(index));
    scheduler_.applied(applied);
  }
  bool may_read(uint64_t end) const { return end <= first_.read_point.granted_to; }

  std::array<Session, 3> sessions_;
  Session& first_ = sessions_[0];
  Monotonic now_ = 100s;
  Monotonic stopped_{0};
  Scheduler scheduler_{*this};
  ReadPoints points_{*this, scheduler_};
  std::vector<uint64_t> resumed_;
  std::vector<std::pair<uint64_t, std::string>> replies_;
  std::set<std::string> listened_;
  std::vector<std::pair<uint64_t, bool>> asked_;
};

TEST_F(Scheduling, WakesAGroupInTheOrderInWhichItBeganToWait) {
  scheduler_.suspend(sessions_[2], Awaited::kRoom);
  scheduler_.suspend(sessions_[1], Awaited::kEndOfPause, now_ + 1s);
  scheduler_.suspend(first_, Awaited::kRoom);
  EXPECT_FALSE(scheduler_.take_suspended(first_)) << "more input is no reason to go on";
  scheduler_.wake_all(Awaited::kRoom);
  EXPECT_THAT(resumed_, ElementsAre(9, 7));
  EXPECT_TRUE(scheduler_.take_suspended(first_));
  EXPECT_EQ(first_.requests.awaited(), Awaited::kNothing);
  pass(1s);
  EXPECT_THAT(resumed_, ElementsAre(9, 7, 8));
}

TEST_F(Scheduling, EndsABlockedRequestAtItsDeadlineAndNotBefore) {
  block(first_, {.timeout = 300ms, .keys = {"a", "a"}});
  EXPECT_THAT(listened_, ElementsAre("a"));
  pass(299ms);
  EXPECT_THAT(replies_, IsEmpty());
  pass(1ms);
  EXPECT_THAT(replies_, ElementsAre(Pair(7, "*-1\r\n")));
  EXPECT_THAT(listened_, IsEmpty());
  EXPECT_EQ(scheduler_.blocked(), 0U);
  EXPECT_FALSE(scheduler_.cancel(first_, Cancel::kError)) << "its reply is on the way";
}

TEST_F(Scheduling, RetriesAReaderOnlyWhenItsKeysMayHaveChanged) {
  const auto waiter = block(first_, {.keys = {"a"}});
  scheduler_.retry_woken();
  scheduler_.retry_woken();
  EXPECT_EQ(waiter->retries, 1);
  waiter->reply = ":1\r\n";
  scheduler_.note_gap();
  scheduler_.retry_woken();
  EXPECT_THAT(replies_, ElementsAre(Pair(7, ":1\r\n")));
}

TEST_F(Scheduling, LetsACancelledRequestSucceedIfItsTryIsInFlight) {
  block(first_, {.timeout = 1s})->stops = false;
  pass(1s);
  EXPECT_THAT(replies_, IsEmpty());
  scheduler_.finish({first_.reference(), 1}, "+element\r\n");
  scheduler_.finish_cancelled({first_.reference(), 1});
  EXPECT_THAT(replies_, ElementsAre(Pair(7, "+element\r\n")));
}

TEST_F(Scheduling, GivesNoReplyToAClientThatCloses) {
  block(first_, {})->stops = false;
  EXPECT_TRUE(scheduler_.cancel(first_, Cancel::kClosing));
  EXPECT_TRUE(scheduler_.cancel(first_, Cancel::kError));
  scheduler_.finish_cancelled({first_.reference(), 1});
  EXPECT_THAT(replies_, ElementsAre(Pair(7, "")));
  EXPECT_TRUE(first_.closing);
}

TEST_F(Scheduling, GoesOnWithAClientThatClosesIfItsTrySucceeds) {
  block(first_, {})->stops = false;
  EXPECT_TRUE(scheduler_.cancel(first_, Cancel::kClosing));
  scheduler_.finish({first_.reference(), 1}, "+element\r\n");
  EXPECT_THAT(replies_, ElementsAre(Pair(7, "+element\r\n")));
  EXPECT_FALSE(first_.closing);
}

TEST_F(Scheduling, ForgetsASessionThatEnds) {
  block(first_, {.timeout = 1s, .period = 20ms, .keys = {"a"}})->stops = false;
  scheduler_.suspend(sessions_[1], Awaited::kEndOfPause, now_ + 1s);
  scheduler_.cancel(first_, Cancel::kGone);
  scheduler_.cancel(sessions_[1], Cancel::kGone);
  scheduler_.wake_all(Awaited::kEndOfPause);
  EXPECT_EQ(scheduler_.next_deadline(), kNoDeadline);
  EXPECT_THAT(listened_, IsEmpty());
  EXPECT_THAT(resumed_, IsEmpty());
}

using ReadPointsTest = Scheduling;

TEST_F(ReadPointsTest, CoverWhatHadArrivedWhateverArrivesLater) {
  const uint64_t context = read(100);
  first_.input.received = 5000;
  grant(context, 3, 3);
  EXPECT_THAT(resumed_, ElementsAre(7));
  EXPECT_TRUE(may_read(100));
  EXPECT_FALSE(may_read(101)) << "it came after the leader was asked";
}

TEST_F(ReadPointsTest, AreAskedForOnceInATurn) {
  sessions_[2].consistency = Consistency::kLease;
  for (Session& session : sessions_) points_.wait(session);
  points_.finish_turn();
  retry_read();
  points_.wait(first_);
  points_.finish_turn();
  EXPECT_THAT(asked_, ElementsAre(Pair(1, true), Pair(2, false)));
}

TEST_F(ReadPointsTest, WaitForTheirIndexToBeApplied) {
  grant(read(100), 9, 8);
  EXPECT_FALSE(may_read(100));
  EXPECT_FALSE(scheduler_.awaits(8));
  EXPECT_TRUE(scheduler_.awaits(9));
  scheduler_.applied(10);
  EXPECT_TRUE(may_read(100));
  EXPECT_FALSE(scheduler_.awaits(11));
}

TEST_F(ReadPointsTest, GoOnWhenASecondAnswerLowersTheirIndex) {
  const uint64_t context = read(100);
  grant(context, 9, 8);
  grant(context + 1, 8, 8);
  EXPECT_FALSE(may_read(100)) << "that answer was for other reads";
  grant(context, 8, 8);
  EXPECT_TRUE(may_read(100));
}

TEST_F(ReadPointsTest, AreRefusedWhenTheirIndexIsNotAppliedInTime) {
  grant(read(100), 9, 8);
  first_.input.received = 200;
  pass(4s);
  EXPECT_THAT(resumed_, IsEmpty());
  pass(1s);
  EXPECT_THAT(resumed_, ElementsAre(7));
  retry_read();
  EXPECT_EQ(first_.deadlines.expired_to, 100U) << "what came later has waited for less";
  EXPECT_THAT(ReadPoints::refusal(first_), StartsWith("TRYAGAIN "));
  EXPECT_FALSE(scheduler_.awaits(9));
  scheduler_.applied(9);
  EXPECT_FALSE(may_read(100)) << "it was answered already";
}

TEST_F(ReadPointsTest, AreRefusedWhenNobodyAnswersInTime) {
  const uint64_t context = read(100);
  pass(5s);
  retry_read();
  EXPECT_EQ(first_.deadlines.expired_to, 100U);
  EXPECT_THAT(ReadPoints::refusal(first_), StartsWith("CLUSTERDOWN "));
  grant(context, 1, 1);
  EXPECT_FALSE(may_read(100));
  EXPECT_THAT(resumed_, ElementsAre(7));
}

TEST_F(ReadPointsTest, AreAskedForAgainUntilTheirTimeIsOver) {
  for (int second = 0; second < 5; ++second) {
    EXPECT_EQ(first_.deadlines.expired_to, 0U);
    points_.answered(read(100), false, {});
    pass(1s);
    points_.tick();
    retry_read();
  }
  EXPECT_EQ(resumed_.size(), 6U) << "once after each refusal, and once by the deadline";
  EXPECT_EQ(asked_.size(), 5U);
  EXPECT_EQ(first_.deadlines.expired_to, 100U);
  EXPECT_THAT(ReadPoints::refusal(first_), StartsWith("CLUSTERDOWN "));
  grant(asked_.back().first, 1, 1);
  EXPECT_FALSE(may_read(100)) << "it was answered already";
}

TEST_F(ReadPointsTest, DoNotCountTheTimeOfALargeEntry) {
  read(100);
  stopped_ = 3s;
  pass(5s);
  retry_read();
  EXPECT_EQ(first_.deadlines.expired_to, 0U);
  points_.wait(first_);
  EXPECT_EQ(scheduler_.next_deadline(), now_ + 3s);
}

TEST_F(ReadPointsTest, CountFromTheArrivalOnceTheConnectionIsStalled) {
  read(100);
  pass(2s);
  first_.input.received = 200;
  first_.deadlines.note_input(0, 200, request_time(), request_timeout());
  pass(3s);
  retry_read();
  read(200);
  EXPECT_GE(scheduler_.next_deadline(), now_ + 2s);
  EXPECT_LE(scheduler_.next_deadline(), now_ + 2100ms);
}

TEST_F(ReadPointsTest, GiveTheWholeTimeoutToAPipelineThatMakesProgress) {
  first_.deadlines.note_input(0, 200, request_time(), request_timeout());
  pass(60s);
  read(200);
  EXPECT_EQ(scheduler_.next_deadline(), now_ + 5s);
}

TEST_F(ReadPointsTest, HoldForTheConsistencyTheyWereAskedForAlone) {
  grant(read(100), 1, 1);
  ASSERT_TRUE(may_read(100));
  first_.choose_consistency(Consistency::kLease, std::nullopt);
  EXPECT_FALSE(may_read(100));
}

TEST_F(ReadPointsTest, AreOnlyLinearizableIfNoLeaseWasAllowed) {
  first_.consistency = Consistency::kLease;
  grant(read(100), 1, 1);
  ASSERT_TRUE(may_read(100));
  EXPECT_EQ(first_.read_point.linearizable_to, 0U);
  retry_read();
  points_.wait_linearizable(first_);
  points_.finish_turn();
  EXPECT_THAT(asked_, ElementsAre(Pair(1, true), Pair(2, false)));
  grant(2, 1, 1);
  EXPECT_EQ(first_.read_point.linearizable_to, 100U);
  retry_read();
  grant(read(200), 1, 1);
  EXPECT_EQ(first_.read_point.linearizable_to, 100U);
}

TEST_F(ReadPointsTest, ForgetThoseWhoLeft) {
  const uint64_t context = read(100);
  scheduler_.cancel(first_, Cancel::kGone);
  first_.id = 20;
  grant(context, 1, 1);
  pass(1000s);
  EXPECT_THAT(resumed_, IsEmpty());
  EXPECT_FALSE(may_read(100));
  EXPECT_FALSE(scheduler_.awaits(1));
}

}  // namespace
}  // namespace kvorum::server

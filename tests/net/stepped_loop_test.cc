#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "base/mailbox.h"
#include "net/connection_set.h"
#include "net/event_loop.h"
#include "net/timer.h"

namespace kvorum::net {
namespace {

using std::chrono::milliseconds;

struct ManualDriver final : LoopDriver {
  Monotonic now() const override { return time; }
  void wake() override { ++wakes; }
  void step_at(milliseconds at) {
    time = at;
    loop.step([] {});
  }

  Monotonic time{0};
  int wakes = 0;
  EventLoop loop{this};
};

struct RecordingPeer final : LocalPeer {
  bool has_room() override { return true; }
  void receive(std::string_view bytes) override { received.append(bytes); }
  void disconnected() override { received.append("|disconnected"); }

  std::string received;
};

struct FarewellEcho final : ConnectionHandler {
  size_t on_input(Connection& connection, std::string_view input) override {
    connection.out().append(input);
    return input.size();
  }
  bool on_input_end(Connection& connection) override {
    connection.out().append("|bye");
    connection.close_when_flushed();
    return true;
  }
  void on_closed(Connection&, CloseReason why) override { reason = why; }

  std::optional<CloseReason> reason;
};

TEST(SteppedLoop, FiresTimersInTheOrderOfTheDriversTime) {
  ManualDriver driver;
  std::string fired;
  Timer regular(driver.loop, [&] { fired += 'r'; });
  Timer single(driver.loop, [&] { fired += 's'; });
  EXPECT_FALSE(driver.loop.next_step());
  regular.every(milliseconds(10));
  single.once(milliseconds(5));
  Timer(driver.loop, [&] { fired += 'x'; }).once(milliseconds(1));
  EXPECT_EQ(driver.loop.next_step(), milliseconds(5));
  driver.step_at(milliseconds(4));
  EXPECT_EQ(fired, "");
  driver.step_at(milliseconds(35));
  EXPECT_EQ(fired, "sr");
  EXPECT_FALSE(single.armed());
  EXPECT_EQ(driver.loop.next_step(), milliseconds(45));
  regular.cancel();
  EXPECT_FALSE(driver.loop.next_step());
}

TEST(SteppedLoop, FiresATimerThatSetsItselfOnceInAStep) {
  ManualDriver driver;
  int fired = 0;
  Timer timer(driver.loop, [&] {
    ++fired;
    timer.once(milliseconds(0));
  });
  timer.once(milliseconds(0));
  driver.step_at(milliseconds(1));
  EXPECT_EQ(fired, 1);
  EXPECT_EQ(driver.loop.next_step(), milliseconds(1));
}

TEST(SteppedLoop, WakesItsDriverForAPost) {
  ManualDriver driver;
  Mailbox<int> mailbox(1, driver.loop.waker());
  mailbox.post(1);
  EXPECT_EQ(driver.wakes, 1);
}

TEST(SteppedLoop, DeliversTheEndOfALocalPeerAfterItsInput) {
  FarewellEcho echo;
  ManualDriver driver;
  const auto peer = std::make_shared<RecordingPeer>();
  Connection& connection = driver.loop.connections().add(peer, echo);
  driver.loop.step([&] {
    connection.feed("hello");
    EXPECT_FALSE(connection.feed_end());
  });
  driver.loop.step([&] { EXPECT_TRUE(connection.feed_end()); });
  EXPECT_EQ(peer->received, "hello|bye|disconnected");
  EXPECT_EQ(echo.reason, CloseReason::kClosedHere);
}

TEST(SteppedLoop, ClosesTheConnectionOfALocalPeerThatIsGone) {
  FarewellEcho echo;
  ManualDriver driver;
  Connection& connection = driver.loop.connections().add(std::make_shared<RecordingPeer>(), echo);
  driver.loop.step([&] { connection.feed_reset(); });
  EXPECT_EQ(echo.reason, CloseReason::kPeerClosed);
  EXPECT_EQ(driver.loop.connections().size(), 0U);
}

}  // namespace
}  // namespace kvorum::net

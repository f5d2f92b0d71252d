// CLIENT TRACKING if a change does not simply follow the read, but is in the same entry, late or
// missed.

#include <string>
#include <string_view>
#include <vector>

#include "tests/base/sanitized.h"
#include "tracking_client.h"

namespace kvorum::server {
namespace {

using Words = std::vector<std::string_view>;

// One loop receives a transaction that reads a key, and another client's write of this key, at the
// same time. So they are in one log entry, and both are executed before the first reply.
TEST(ClientTrackingFeed, AChangeRightBehindATransactionIsTold) {
  NodeHarness harness;
  TrackingClient reader(harness);
  TestClient writer(harness);
  TestClient blocker(harness);
  ASSERT_EQ(reader.text("CLIENT", "TRACKING", "ON", "NOLOOP"), "OK");
  writer.run("SET", "k", "0");
  std::string before = "\"0\"";
  int behind = 0;
  for (int round = 1; round <= 100 && behind < 4; ++round) {
    blocker.send("DEBUG", "SLEEP", "0.02");
    for (Words words : {Words{"MULTI"}, {"GET", "k"}, {"SET", "j", "1"}, {"EXEC"}}) {
      reader.raw().send_args(words);
    }
    const bool removes = round % 2 == 0;
    const std::string value = std::to_string(round);
    removes ? writer.send("DEL", "k") : writer.send("SET", "k", value);
    EXPECT_EQ(blocker.receive_text(), "OK");
    EXPECT_FALSE(writer.receive().is_error());
    for (int i = 0; i < 3; ++i) reader.reply();
    if (resp::to_string(reader.reply().elements[0]) == before) {
      ASSERT_EQ(reader.push_text(), invalidate("[\"k\"]"));
      ++behind;
    }
    before = removes ? "(nil)" : "\"" + value + "\"";
  }
  EXPECT_EQ(behind, 4);
}

// A connection with tracking, and a way to block its loop for a while.
class HeldUpLoop {
 public:
  explicit HeldUpLoop(const NodeHarness& harness)
      : tracker_(harness), writer_(harness), between_(harness), neighbour_(harness) {
    EXPECT_EQ(tracker_.text("CLIENT", "TRACKING", "ON"), "OK");
    for (TestClient* client : {&writer_, &between_, &neighbour_}) client->run("PING");
    // Keeps tracking active on the loop after the tracker has stopped.
    EXPECT_EQ(neighbour_.text("CLIENT", "TRACKING", "ON"), "OK");
  }
  TrackingClient& tracker() { return tracker_; }
  TestClient& writer() { return writer_; }
  // The node has three loops, and new connections go to them in turn.
  void hold_up() { neighbour_.send("DEBUG", "SLEEP", "0.3"); }

 private:
  TrackingClient tracker_;
  TestClient writer_;
  TestClient between_;
  TestClient neighbour_;
};

TEST(ClientTrackingFeed, LostChangesInvalidateEverything) {
  NodeHarness harness(3, [](Config& config) {
    config.watch.event_queue_size = 1;
    config.watch.history.max_bytes = 0;
  });
  HeldUpLoop held(harness);
  held.writer().run("SET", "k", "1");
  held.tracker().run("GET", "k");
  held.hold_up();
  for (int i = 0; i < 1000; ++i) held.writer().run("SET", std::to_string(i), "1");
  EXPECT_EQ(held.tracker().push_text(), invalidate("(nil)"));
  // More invalidations of all keys may follow, but then single keys are reported again.
  std::string told = invalidate("(nil)");
  for (int i = 0; i < 100 && told == invalidate("(nil)"); ++i) {
    held.tracker().run("GET", "k");
    held.writer().run("SET", "k", "2");
    told = held.tracker().push_text();
  }
  EXPECT_EQ(told, invalidate("[\"k\"]"));
}

// The same with a history, which contains what did not fit into the queue.
TEST(ClientTrackingFeed, ChangesThatDidNotFitAreReadFromTheHistory) {
  NodeHarness harness(3, [](Config& config) { config.watch.event_queue_size = 1; });
  HeldUpLoop held(harness);
  held.writer().run("SET", "k", "1");
  held.tracker().run("MGET", "k", "l");
  held.hold_up();
  for (int i = 0; i < 1000; ++i) held.writer().run("SET", std::to_string(i), "1");
  held.writer().run("SET", "l", "1");
  held.writer().run("SET", "k", "2");
  EXPECT_EQ(held.tracker().push_text(), invalidate("[\"l\"]"));
  EXPECT_EQ(held.tracker().push_text(), invalidate("[\"k\"]"));
}

// A loop that has much to read from the history replies to a transaction before it reaches the
// change that the transaction made.
TEST(ClientTrackingFeed, GoesOnAfterAnAnswerThatWasAheadOfTheFeed) {
  NodeHarness harness(3, [](Config& config) { config.watch.event_queue_size = 1; });
  HeldUpLoop held(harness);
  TrackingClient& tracker = held.tracker();
  const std::string value(static_cast<size_t>(scaled(200'000, 200'000, 20'000)), 'x');
  for (bool restarts : {false, true}) {
    held.writer().run("SET", "k", "1");
    held.hold_up();
    for (int i = 0; i < 100; ++i) held.writer().send("SET", "other", value);
    for (Words words : {Words{"MULTI"}, {"SET", "own", "1"}, {"EXEC"}}) {
      tracker.raw().send_args(words);
    }
    for (int i = 0; i < 3; ++i) tracker.reply();
    if (restarts) {
      tracker.run("CLIENT", "TRACKING", "OFF");
      tracker.run("CLIENT", "TRACKING", "ON");
    }
    for (int i = 0; i < 100; ++i) held.writer().receive();
    tracker.run("GET", "k");
    held.writer().run("SET", "k", "2");
    EXPECT_EQ(tracker.push_text(), invalidate("[\"k\"]"));
  }
}

}  // namespace
}  // namespace kvorum::server

#include "test_node.h"

namespace kvorum::test {
namespace {

using namespace std::chrono_literals;

// Sets the keys "w/0", "w/1", ... in this order.
void write_numbered(const Node& node, int count, size_t value_bytes) {
  for (int i = 0; i < count; ++i) {
    const Future<> write = node.put("w/" + std::to_string(i), std::string(value_bytes, 'v'));
    if (i % 16 == 0 || i == count - 1) write.value();
  }
}

TEST(Watching, DeliversLaterChangesOfItsPatternAndDatabase) {
  const TestNode node;
  node.put("w/before", "1").value();
  const Watch watch = node.watch("w/*").value();
  const Watch second = node.watch("w/*", {.database = 2, .sync = true}).value();
  node.put("other", "1").value();
  node.put("w/second", "1", {}, {Consistency::kDefault, 2}).value();
  EXPECT_FALSE(watch.poll(1ms).value());
  node.put("w/a b", " two words").value();
  node.execute({"FLUSHDB"}).value();
  const Event set = next_event(watch);
  EXPECT_EQ(set.kind + "|" + set.key + "|" + set.value, "set|w/a b| two words");
  EXPECT_EQ(next_event(watch).kind, "del");
  Event event = next_event(second);
  EXPECT_EQ(event.kind, "sync");
  while (event.kind == "sync") event = next_event(second);
  EXPECT_EQ(event.key, "w/second");
}

TEST(Watching, BeginsWithTheStateAndSaysWhereThatEnds) {
  const TestNode node;
  node.put("w/before", "1").value();
  const Watch watch = node.watch("w/*", {.after = "state"}).value();
  node.put("w/after", "2").value();
  node.put("w/last", "3").value();
  for (const char* expected : {"reset|", "set|w/before", "sync|", "set|w/after", "set|w/last"}) {
    const Event event = next_event(watch);
    EXPECT_EQ(event.kind + "|" + event.key, expected);
  }
}

TEST(Watching, FollowsARangeThatIsScannedAndRemoved) {
  const TestNode node;
  node.execute({"MSET", "a", "1", "b,]", "2", "c", "3"}).value();
  const std::string keys = key_range("b,]", "c");
  const Page page = node.scan(keys, 10).value();
  ASSERT_EQ(page.entries.size(), 1U);
  const Watch watch = node.watch(keys, {.after = page.id}).value();
  EXPECT_EQ(node.remove_all(key_range("")).value(), 3U);
  EXPECT_EQ(next_event(watch).key, "b,]");
  const Transaction stale = Transaction().add({"CHECKALL", keys, "1", page.entries[0].id});
  EXPECT_FALSE(node.transact(stale).value());
}

TEST(Watching, ReplaysAfterAnIdFromBeforeARestart) {
  TestNode node;
  const Watch old = node.watch("w/*").value();
  write_numbered(node, 1, 1);
  const std::string id = next_event(old).id;
  node.put("x", "missed").value();
  node.reopen();
  EXPECT_EQ(code_of(old.poll(kPatience)), Code::kClosed);
  EXPECT_EQ(next_event(node.watch("*", {.after = id}).value()).value, "missed");
}

TEST(Watching, TellsAMissingValueFromAnEmptyOne) {
  const TestNode node;
  node.put("k", "old").value();
  node.put("k", "").value();
  const Watch watch = node.watch("k", {.after = "0-0"}).value();
  EXPECT_TRUE(next_event(watch).lacks_value);
  const Event current = next_event(watch);
  EXPECT_EQ(current.kind, "set");
  EXPECT_FALSE(current.lacks_value);
}

TEST(Watching, ContinuesExactlyWhereAScanEnded) {
  const TestNode node(Options{{"watch.history.versioned_prefixes", "k"}});
  node.put("k", "0").value();
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < 20; ++i) (void)node.execute({"INCR", "k"});
    const Page page = node.scan("k*", 10).value();
    const Watch watch = node.watch("k*", {.after = page.id}).value();
    (void)node.execute({"INCR", "k"});
    ASSERT_EQ(std::stoi(next_event(watch).value), std::stoi(page.entries.at(0).value) + 1);
  }
}

TEST(Watching, CallsBackInOrderAndReportsTheEndOnce) {
  Collected<std::string> seen;
  const TestNode node(Options{{"server.io_threads", "2"}});
  const Watch watch = node.watch("w/*").value();
  watch.each([&](const Result<Event>& event) { seen.add(event.ok() ? event.value().key : "end"); });
  write_numbered(node, 600, 1);
  ASSERT_TRUE(seen.reaches(600));
  node.close();
  const std::vector<std::string> keys = seen.all();
  ASSERT_EQ(keys.size(), 601U);
  for (size_t i = 0; i < 600; ++i) ASSERT_EQ(keys[i], "w/" + std::to_string(i));
  EXPECT_EQ(keys.back(), "end");
}

TEST(Watching, EndsWithoutWaitingForTheBacklogOfASlowCallback) {
  Collected<bool> calls;
  const TestNode node;
  {
    const Watch watch = node.watch("w/*").value();
    write_numbered(node, 200, 1);
    watch.each([&](const Result<Event>& event) {
      calls.add(event.ok());
      std::this_thread::sleep_for(100ms);
    });
    ASSERT_TRUE(calls.reaches(1));
  }
  const size_t made = calls.all().size();
  EXPECT_LT(made, 150U);
  node.close();
  EXPECT_EQ(calls.all().size(), made);
}

TEST(Watching, ASlowConsumerMissesNothing) {
  const TestNode node;
  const Watch watch = node.watch("w/*").value();
  write_numbered(node, 200, 64 << 10);
  for (int i = 0; i < 200; ++i) ASSERT_EQ(next_event(watch).key, "w/" + std::to_string(i));
}

TEST(Watching, ReportsDeletedChangesInsteadOfSkippingThem) {
  const TestNode node(
      Options{{"watch.history.max_bytes", "2MiB"}, {"watch.history.versioned_prefixes", "w/"}});
  const Watch watch = node.watch("w/*").value();
  write_numbered(node, 250, 64 << 10);
  EXPECT_EQ(code_of(node.watch("w/*", {.after = "1-0"})), Code::kCompacted);
  try {
    for (int i = 0; i < 250; ++i) ASSERT_EQ(next_event(watch).key, "w/" + std::to_string(i));
    ADD_FAILURE() << "all events were held in memory";
  } catch (const Error& error) {
    EXPECT_EQ(error.code(), Code::kCompacted);
  }
}

TEST(Watching, ReportsAnIdThatTheClusterHasNotReached) {
  const TestNode node;
  try {
    next_event(node.watch("k", {.after = "9000-0"}).value());
    ADD_FAILURE() << "the watch did not end";
  } catch (const Error& error) {
    EXPECT_EQ(error.code(), Code::kCompacted);
  }
}

TEST(Watching, ResumesAfterClientKillAndUnsubscribesWhenDestroyed) {
  const TestNode node;
  {
    const Watch watch = node.watch("k").value();
    for (const char* value : {"1", "2", "3"}) {
      EXPECT_EQ(node.execute({"CLIENT", "KILL", "TYPE", "pubsub"}).value().integer, 1);
      node.put("k", value).value();
      EXPECT_EQ(next_event(watch).value, value);
    }
  }
  EXPECT_TRUE(eventually([&] {
    return node.execute({"CLIENT", "LIST", "TYPE", "pubsub"}).value().text.empty();
  }));
}

TEST(Watching, NeverResumesBeforeTheIdThatItWasGiven) {
  const Folder leader_folder, folder;
  const Port leader_port, port;
  const Options leading = options_in(leader_folder, {{"raft.peer_port", leader_port.text()}});
  const Options lagging = options_in(folder, {{"raft.peer_port", port.text()},
                                              {"raft.join", "127.0.0.1:" + leader_port.text()},
                                              {"watch.progress_interval_ms", "100"}});
  {
    const Node leader = Node::open(leading).value();
    const Node follower = Node::open(lagging).value();
    ASSERT_TRUE(eventually([&] { return follower.execute({"SAVE"}).wait().ok(); }));
    follower.close();
    for (const char* value : {"1", "2", "3"}) leader.put("k", value).value();
  }
  const Node node = Node::open(lagging).value();
  const Watch watch = node.watch("k", {.after = "2-0", .sync = true}).value();
  (void)watch.poll(300ms);
  node.execute({"CLIENT", "KILL", "TYPE", "pubsub"}).value();
  const Node leader = Node::open(leading).value();
  Event event = next_event(watch);
  while (event.kind == "sync") event = next_event(watch);
  EXPECT_EQ(event.id, "3-0");
}

}  // namespace
}  // namespace kvorum::test

// Reads of very many elements run on a thread of their own. Clients must not notice anything but
// that nobody waits for them.

#include "server/client/dispatch/long_reads.h"

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "node_harness.h"
#include "server/client/loop_group.h"
#include "tests/base/sanitized.h"
#include "tests/command/command_fixture.h"
#include "tracking_client.h"

namespace kvorum::server {
namespace {

// A loop reads at most 20,971 itself: ReadBudget's steps, 50 for each element.
constexpr int kManyElements = 22'000;

class LargeReads : public ::testing::TestWithParam<uint32_t> {
 protected:
  // Adds `count` members with six digits to a set.
  void fill(std::string_view key, int count = kManyElements) {
    constexpr int kEach = 10'000;
    for (int first = 0; first < count; first += kEach) {
      std::vector<std::string> members;
      for (int i = first; i < std::min(first + kEach, count); ++i) {
        members.push_back(std::to_string(100'000 + i));
      }
      std::vector<std::string_view> args = {"SADD", key};
      args.insert(args.end(), members.begin(), members.end());
      client_.send_args(args);
      ASSERT_EQ(client_.receive_text(), std::to_string(members.size()));
    }
  }
  // How often the statistics count a command.
  std::string calls(std::string_view command) {
    const std::string stats = client_.text("INFO", "commandstats");
    const std::string line = fmt::format("cmdstat_{}:calls=", command);
    const size_t at = stats.find(line);
    if (at == std::string::npos) return "0";
    return stats.substr(at + line.size(), stats.find(',', at) - at - line.size());
  }
  // Every loop must answer after the node has begun `command`, which client_ has sent, and before
  // it ends. Stops the node, which gives the command up.
  void expect_others_served_during(std::string_view command) {
    std::vector<TestClient> others;
    for (uint32_t i = 0; i < GetParam(); ++i) others.emplace_back(harness_);
    const std::string begun = fmt::format(" cmd={} ", command);
    ASSERT_TRUE(eventually(
        [&] { return others.front().text("CLIENT", "LIST").find(begun) != std::string::npos; }));
    for (int round = 0; round < 100; ++round) {
      for (TestClient& other : others) ASSERT_EQ(other.text("EXISTS", "s"), "1");
    }
    harness_.stop(ShutdownMode::kNoCheckpoint);
    EXPECT_TRUE(client_.closed_by_server()) << "the read ended before the others were served";
  }

  NodeHarness harness_{GetParam()};
  TestClient client_{harness_};
};

INSTANTIATE_TEST_SUITE_P(Loops, LargeReads, ::testing::ValuesIn(loop_counts()));

// Without the pool's threads, a read ends only if the loop runs it.
TEST_P(LargeReads, DelayNoOtherClientWhileTheyWait) {
  fill("s");
  harness_.node().services().long_reads.stop();
  client_.send("SINTERCARD", "1", "s");
  expect_others_served_during("sintercard");
}

// The transaction would take minutes.
TEST_P(LargeReads, DelayNoOtherClientWhileTheyRun) {
  constexpr int kReads = kSanitized ? 10'000 : 50'000;
  fill("s");
  client_.run("MULTI");
  for (int i = 0; i < kReads; ++i) client_.send("SINTERCARD", "1", "s");
  for (int i = 0; i < kReads; ++i) ASSERT_EQ(client_.receive_text(), "QUEUED");
  client_.send("EXEC");
  expect_others_served_during("exec");
}

TEST_P(LargeReads, VisitEveryElement) {
  const int members = scaled(500'000, 100'000, 40'000);
  fill("s", members);
  client_.send("SINTERCARD", "2", "s", "s");
  EXPECT_EQ(client_.receive_bytes("\r\n"), fmt::format(":{}\r\n", members));
}

TEST_P(LargeReads, AreAnsweredInTheOrderOfTheRequests) {
  fill("s");
  client_.run("SET", "k", "v");
  client_.send("GET", "k");
  client_.send("SMEMBERS", "s");
  client_.send("SADD", "s", "new");
  client_.send("SUNION", "s", "none");
  client_.send("GET", "k");
  EXPECT_EQ(client_.receive_text(), "\"v\"");
  EXPECT_EQ(client_.receive().elements.size(), kManyElements);
  EXPECT_EQ(client_.receive_text(), "1");
  EXPECT_EQ(client_.receive().elements.size(), kManyElements + 1);
  EXPECT_EQ(client_.receive_text(), "\"v\"");
}

TEST_P(LargeReads, UseTheDatabaseAndTheProtocolOfTheConnection) {
  client_.run("SELECT", "3");
  fill("s");
  EXPECT_EQ(client_.run("SMEMBERS", "s").type, resp::Value::Type::kArray);
  client_.run("HELLO", "3");
  const resp::Value members = client_.run("SMEMBERS", "s");
  EXPECT_EQ(members.type, resp::Value::Type::kSet);
  EXPECT_EQ(members.elements.size(), kManyElements);
  client_.run("SELECT", "0");
  EXPECT_EQ(client_.run("SMEMBERS", "s").elements.size(), 0);
}

TEST_P(LargeReads, ReportTheirErrors) {
  fill("s");
  client_.run("SET", "k", "v");
  EXPECT_TRUE(client_.text("SUNION", "s", "k").starts_with("(error) WRONGTYPE"));
  client_.run("SET", "large", std::string(700'000, 'x'));
  client_.run("CONFIG", "SET", "maxmemory-clients", "1048576");
  EXPECT_NE(client_.text("GET", "large").find("server.max_pending_bytes"), std::string::npos);
  EXPECT_EQ(client_.text("PING"), "PONG");
}

TEST_P(LargeReads, WorkInATransaction) {
  fill("s");
  client_.run("WATCH", "s");
  client_.run("MULTI");
  client_.run("SCARD", "s");
  client_.run("SMEMBERS", "s");
  client_.run("PING");
  client_.run("SCARD", "s");
  const resp::Value replies = client_.run("EXEC");
  ASSERT_EQ(replies.elements.size(), 4);
  EXPECT_EQ(replies.elements[0].integer, kManyElements);
  EXPECT_EQ(replies.elements[1].elements.size(), kManyElements);
  EXPECT_EQ(resp::to_string(replies.elements[2]), "PONG");
  EXPECT_EQ(replies.elements[3].integer, kManyElements);
  EXPECT_EQ(client_.text("PING"), "PONG");
}

TEST_P(LargeReads, DoNotRunIfAWatchedKeyHasChanged) {
  fill("s");
  TestClient other(harness_);
  client_.run("WATCH", "k");
  other.run("SET", "k", "v");
  client_.run("MULTI");
  client_.run("SMEMBERS", "s");
  EXPECT_EQ(client_.run("EXEC").type, resp::Value::Type::kNullArray);
  client_.run("MULTI");
  client_.run("SMEMBERS", "s");
  EXPECT_EQ(client_.run("EXEC").elements.size(), 1);
}

TEST_P(LargeReads, AreSilentIfTheClientWantsNoReply) {
  fill("s");
  client_.send("CLIENT", "REPLY", "SKIP");
  client_.send("SMEMBERS", "s");
  EXPECT_EQ(client_.text("PING"), "PONG");
  client_.send("CLIENT", "REPLY", "OFF");
  client_.send("MULTI");
  client_.send("SMEMBERS", "s");
  client_.send("EXEC");
  EXPECT_EQ(client_.text("CLIENT", "REPLY", "ON"), "OK");
}

TEST_P(LargeReads, AreTracked) {
  fill("s");
  TrackingClient reader(harness_);
  reader.run("CLIENT", "TRACKING", "ON", "OPTIN");
  reader.run("SMEMBERS", "s");
  client_.run("SADD", "s", "first");
  reader.run("CLIENT", "CACHING", "YES");
  reader.run("SMEMBERS", "s");
  EXPECT_FALSE(reader.has_push());
  client_.run("SADD", "s", "second");
  EXPECT_EQ(reader.push_text(), invalidate("[\"s\"]"));
  // CACHING was only for one command.
  reader.run("SMEMBERS", "s");
  client_.run("SADD", "s", "third");
  reader.run("CLIENT", "CACHING", "YES");
  reader.run("MULTI");
  reader.run("SMEMBERS", "s");
  reader.run("EXEC");
  EXPECT_FALSE(reader.has_push());
  client_.run("SADD", "s", "fourth");
  EXPECT_EQ(reader.push_text(), invalidate("[\"s\"]"));
}

TEST_P(LargeReads, NotifyOfMissingKeysOnce) {
  fill("s");
  client_.run("CONFIG", "SET", "notify-keyspace-events", "Em");
  TestClient subscriber(harness_);
  subscriber.run("SUBSCRIBE", "__keyevent@0__:keymiss");
  client_.run("SUNION", "s", "none");
  client_.run("GET", "last");
  for (const std::string_view key : {"none", "last"}) {
    EXPECT_EQ(subscriber.receive_text(),
              fmt::format("[\"message\", \"__keyevent@0__:keymiss\", \"{}\"]", key));
  }
}

TEST_P(LargeReads, AppearInTheStatistics) {
  fill("s");
  client_.run("CONFIG", "SET", "slowlog-log-slower-than", "1");
  client_.run("SMEMBERS", "s");
  client_.run("MULTI");
  client_.run("SMEMBERS", "s");
  client_.run("EXEC");
  EXPECT_EQ(calls("smembers"), "2");
  EXPECT_EQ(calls("exec"), "1");
  EXPECT_NE(client_.text("SLOWLOG", "GET", "-1").find("[\"SMEMBERS\", \"s\"]"), std::string::npos);
}

TEST_P(LargeReads, MayLoseTheirClient) {
  fill("s");
  for (int i = 0; i < scaled(20, 5, 3); ++i) {
    TestClient leaving(harness_);
    leaving.send("SMEMBERS", "s");
    leaving.send("SMEMBERS", "s");
  }
  EXPECT_EQ(client_.run("SMEMBERS", "s").elements.size(), kManyElements);
  EXPECT_TRUE(eventually([&] {
    return client_.text("INFO", "clients").find("connected_clients:1\\r") != std::string::npos;
  }));
}

// Many of them would take far longer than a stop.
TEST_P(LargeReads, EndWhenTheNodeStops) {
  constexpr int kClients = 200;
  fill("s", scaled(200'000, 50'000, kManyElements));
  std::vector<TestClient> readers;
  for (int i = 0; i < kClients; ++i) {
    readers.emplace_back(harness_);
    readers.back().send("SINTERCARD", "2", "s", "s");
  }
  client_.run("PING");
  harness_.stop(ShutdownMode::kNoCheckpoint);
  int answered = 0;
  for (TestClient& reader : readers) answered += reader.receive().is_error() ? 0 : 1;
  EXPECT_LT(answered, kClients);
}

TEST_P(LargeReads, WaitNoLongerThanTheRequestTimeout) {
  constexpr int kClients = 10;
  fill("s", scaled(100'000, 40'000, kManyElements));
  ASSERT_EQ(client_.text("CONFIG", "SET", "server.request_timeout_ms", "1"), "OK");
  std::vector<TestClient> readers;
  for (int i = 0; i < kClients; ++i) readers.emplace_back(harness_);
  for (TestClient& reader : readers) reader.send("SMEMBERS", "s");
  int refused = 0;
  for (TestClient& reader : readers) {
    const std::string reply = reader.text("PING");
    if (reply.find("server.request_timeout_ms") != std::string::npos) ++refused;
    EXPECT_EQ(reader.receive_text(), "PONG");
  }
  EXPECT_GT(refused, 0);
}

// Medium reads are short enough for the loop, but not thousands of them at once.
TEST_P(LargeReads, OfAPipelineLetOthersRun) {
  const int reads = scaled(1000, 500, 100);
  fill("s", 10'000);
  TestClient other(harness_);
  other.run("PING");
  for (int i = 0; i < reads; ++i) client_.send("SINTERCARD", "1", "s");
  std::atomic<bool> answered{false};
  std::thread reader([&] {
    for (int i = 0; i < reads; ++i) EXPECT_EQ(client_.receive_text(), "10000");
    answered.store(true);
  });
  int pings = 0;
  for (; !answered.load(); ++pings) EXPECT_EQ(other.text("PING"), "PONG");
  reader.join();
  EXPECT_GT(pings, 20);
}

// The pool has no threads, so every read stays in the queue.
TEST(LongReadQueue, LimitsTheArgumentsOfAllWaitingReadsTogether) {
  command::testing::TestStore store(command::testing::StoreKind::kMemory);
  replica::NodeState state;
  const ManualClock clock;
  const RuntimeSettings settings{Config()};
  LoopGroup loops;
  LongReads pool(store.get(), state, clock, settings, loops, 0);
  const auto accepts = [&pool](size_t argument_bytes) {
    auto read = std::make_unique<LongRead>();
    read->commands.commands.emplace_back().args.emplace_back(argument_bytes, 'x');
    return pool.post(std::move(read));
  };
  EXPECT_TRUE(accepts(22 << 20));
  EXPECT_TRUE(accepts(22 << 20));
  EXPECT_FALSE(accepts(22 << 20)) << "the limit is 64 MiB";
  EXPECT_TRUE(accepts(100));
}

}  // namespace
}  // namespace kvorum::server

// Commands that wait for elements of lists and sorted sets, over a socket, with one loop and with
// three.

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node_harness.h"

namespace kvorum::server {
namespace {

class BlockedPops : public ::testing::TestWithParam<uint32_t> {
 protected:
  using Clients = std::vector<std::unique_ptr<TestClient>>;

  // Waits until this many clients wait in a blocking command.
  bool blocked(size_t clients) {
    return eventually([&] {
      return client_.text("INFO", "clients").find(fmt::format("blocked_clients:{}\\r", clients)) !=
             std::string::npos;
    });
  }
  // Clients that begin to wait one after the other.
  template <class... Words>
  Clients waiting(size_t clients, const Words&... words) {
    Clients all;
    for (size_t i = 0; i < clients; ++i) {
      all.push_back(std::make_unique<TestClient>(harness_));
      all.back()->send(words...);
      EXPECT_TRUE(blocked(i + 1));
    }
    return all;
  }
  uint64_t log_index() {
    const resp::Value status = client_.run("RAFT", "STATUS");
    for (size_t i = 0; i + 1 < status.elements.size(); i += 2) {
      if (status.elements[i].text == "commit_index") {
        return std::stoull(status.elements[i + 1].text);
      }
    }
    return 0;
  }

  NodeHarness harness_{GetParam()};
  TestClient client_{harness_};
};

INSTANTIATE_TEST_SUITE_P(Loops, BlockedPops, ::testing::ValuesIn(loop_counts()));

class HugeBlockedPops : public BlockedPops {};
INSTANTIATE_TEST_SUITE_P(Costly, HugeBlockedPops, ::testing::ValuesIn(loop_counts()));

// Their replies do not fit into one log entry.
TEST_P(HugeBlockedPops, GetEachOfManyLongElementsOnce) {
  constexpr size_t kClients = 14;
  constexpr size_t kBytes = 4 << 20;
  const Clients clients = waiting(kClients, "BLPOP", "jobs", "0");
  std::vector<std::string> elements;
  std::vector<std::string_view> push = {"RPUSH", "jobs"};
  for (size_t i = 0; i < kClients; ++i) {
    elements.emplace_back(kBytes, static_cast<char>('a' + i));
  }
  push.insert(push.end(), elements.begin(), elements.end());
  client_.send_args(push);
  EXPECT_EQ(client_.receive_text(), std::to_string(kClients));
  std::set<char> received;
  for (const auto& client : clients) {
    const resp::Value reply = client->receive();
    ASSERT_EQ(reply.elements.size(), 2U) << resp::to_string(reply).substr(0, 200);
    ASSERT_EQ(reply.elements[1].text.size(), kBytes);
    received.insert(reply.elements[1].text.front());
  }
  EXPECT_EQ(received.size(), kClients);
  EXPECT_EQ(client_.text("EXISTS", "jobs"), "0");
}

// When the clients are served, the node does not know yet how long the elements have become.
TEST_P(HugeBlockedPops, GetElementsThatBecomeLonger) {
  constexpr size_t kClients = 12;
  const Clients clients = waiting(kClients, "BLPOP", "jobs", "0");
  const std::string element(5 << 20, 'x');
  for (size_t i = 0; i < kClients; ++i) client_.send("RPUSH", "jobs", "short");
  for (size_t i = 0; i < kClients; ++i) client_.send("LPUSH", "jobs", element);
  for (size_t i = 0; i < 2 * kClients; ++i) client_.receive();
  for (const auto& client : clients) {
    EXPECT_EQ(client->receive().elements.size(), 2U);
  }
  EXPECT_EQ(client_.text("LLEN", "jobs"), std::to_string(kClients));
}

TEST_P(BlockedPops, WorkOnSortedSets) {
  client_.run("ZADD", "z", "1", "a", "2", "b", "3", "c", "4", "d");
  EXPECT_EQ(client_.text("BZPOPMIN", "none", "z", "0"), "[\"z\", \"a\", \"1\"]");
  EXPECT_EQ(client_.text("BZPOPMAX", "z", "0"), "[\"z\", \"d\", \"4\"]");
  EXPECT_EQ(client_.text("BZMPOP", "0", "2", "none", "z", "MAX", "COUNT", "9"),
            "[\"z\", [[\"c\", \"3\"], [\"b\", \"2\"]]]");
  EXPECT_EQ(client_.text("BZPOPMIN", "z", "0.01"), "(nil array)");
  EXPECT_EQ(client_.text("BZMPOP", "0.01", "1", "z", "MIN"), "(nil array)");
  TestClient waiter(harness_);
  waiter.run("HELLO", "3");
  waiter.send("BZPOPMIN", "z", "other", "0");
  ASSERT_TRUE(blocked(1));
  client_.run("ZADD", "other", "1.5", "x", "2", "y");
  EXPECT_EQ(waiter.receive_text(), "[\"other\", \"x\", 1.5]");
  client_.run("SET", "text", "v");
  EXPECT_EQ(client_.text("BZPOPMAX", "text", "0"),
            "(error) WRONGTYPE Operation against a key holding the wrong kind of value");
}

// Clients of different loops that one push serves together may get its elements in any order.
class BlockedPopsOfOneLoop : public BlockedPops {};
INSTANTIATE_TEST_SUITE_P(Loops, BlockedPopsOfOneLoop, ::testing::Values(1U));

TEST_P(BlockedPopsOfOneLoop, AreServedInTheOrderInWhichTheyBeganToWait) {
  Clients clients = waiting(3, "BLPOP", "l", "0");
  client_.run("RPUSH", "l", "0", "1");
  client_.run("RPUSH", "l", "2");
  for (size_t i = 0; i < clients.size(); ++i) {
    EXPECT_EQ(clients[i]->receive_text(), fmt::format("[\"l\", \"{}\"]", i));
  }
}

TEST_P(BlockedPops, MayWaitForSeveralKeysOrForOneTwice) {
  TestClient several(harness_);
  several.send("BLPOP", "a", "b", "a", "a", "0");
  ASSERT_TRUE(blocked(1));
  client_.run("RPUSH", "b", "1");
  EXPECT_EQ(several.receive_text(), "[\"b\", \"1\"]");
  several.send("BLMPOP", "0", "3", "b", "a", "a", "RIGHT", "COUNT", "2");
  ASSERT_TRUE(blocked(1));
  client_.send("MULTI");
  client_.send("RPUSH", "a", "1", "2", "3");
  client_.send("RPUSH", "b", "1");
  client_.send("EXEC");
  for (int i = 0; i < 4; ++i) client_.receive();
  EXPECT_EQ(several.receive_text(), "[\"a\", [\"3\", \"2\"]]");
  EXPECT_TRUE(blocked(0));
}

// Any command may create the key.
TEST_P(BlockedPops, WakeUpHoweverTheirKeyAppears) {
  const std::vector<std::vector<std::string_view>> creations = {
      {"RENAME", "source", "l"}, {"COPY", "source", "l"}, {"LMOVE", "source", "l", "LEFT", "LEFT"},
      {"SELECT", "1"},           {"RPUSH", "l", "e"},     {"MOVE", "l", "0"},
      {"SELECT", "0"},
  };
  TestClient waiter(harness_);
  for (const auto& creation : creations) {
    const bool creates = creation[0] != "SELECT" && creation[0] != "RPUSH";
    if (creates) {
      waiter.send("BLPOP", "l", "0");
      ASSERT_TRUE(blocked(1));
    }
    if (creation[1] == "source") client_.run("RPUSH", "source", "e");
    client_.send_args(creation);
    EXPECT_FALSE(client_.receive_text().starts_with("(error)"));
    if (!creates) continue;
    EXPECT_EQ(waiter.receive_text(), "[\"l\", \"e\"]") << creation[0];
  }
  client_.run("ZADD", "scores", "1", "m");
  waiter.send("BZPOPMIN", "z", "0");
  ASSERT_TRUE(blocked(1));
  EXPECT_EQ(client_.text("ZUNIONSTORE", "z", "1", "scores"), "1");
  EXPECT_EQ(waiter.receive_text(), "[\"z\", \"m\", \"1\"]");
}

TEST_P(BlockedPops, WakeUpWhenDatabasesAreSwapped) {
  client_.run("SELECT", "1");
  client_.run("RPUSH", "l", "e");
  TestClient waiter(harness_);
  waiter.send("BLPOP", "l", "0");
  ASSERT_TRUE(blocked(1));
  client_.run("SWAPDB", "0", "1");
  EXPECT_EQ(waiter.receive_text(), "[\"l\", \"e\"]");
}

TEST_P(BlockedPops, IgnoreValuesOfOtherTypes) {
  TestClient waiter(harness_);
  waiter.send("BLPOP", "k", "0");
  ASSERT_TRUE(blocked(1));
  TestClient other(harness_);
  other.send("BZPOPMIN", "k", "0");
  ASSERT_TRUE(blocked(2));
  client_.run("SET", "k", "v");
  EXPECT_EQ(client_.text("BLPOP", "k", "0"),
            "(error) WRONGTYPE Operation against a key holding the wrong kind of value");
  client_.run("DEL", "k");
  client_.run("ZADD", "k", "1", "m");
  EXPECT_EQ(other.receive_text(), "[\"k\", \"m\", \"1\"]");
  client_.run("RPUSH", "k", "e");
  EXPECT_EQ(waiter.receive_text(), "[\"k\", \"e\"]");
}

TEST_P(BlockedPops, OnlyWaitForTheSourceOfAMove) {
  client_.run("RPUSH", "target", "first");
  TestClient waiter(harness_);
  waiter.send("BLMOVE", "source", "target", "LEFT", "RIGHT", "0");
  ASSERT_TRUE(blocked(1));
  client_.run("RPUSH", "target", "second");
  const uint64_t before = log_index();
  // Each try would need a log entry.
  for (int i = 0; i < 100; ++i) client_.run("PING");
  EXPECT_LE(log_index(), before + 10);
  client_.run("RPUSH", "source", "third");
  EXPECT_EQ(waiter.receive_text(), "\"third\"");
  EXPECT_EQ(client_.text("LRANGE", "target", "0", "-1"), "[\"first\", \"second\", \"third\"]");
}

TEST_P(BlockedPops, ShareAnElementThatIsMovedWithinItsList) {
  TestClient first(harness_);
  TestClient second(harness_);
  TestClient taker(harness_);
  first.send("BLMOVE", "ring", "ring", "LEFT", "RIGHT", "0");
  ASSERT_TRUE(blocked(1));
  second.send("BRPOPLPUSH", "ring", "ring", "0");
  ASSERT_TRUE(blocked(2));
  client_.run("RPUSH", "ring", "e");
  EXPECT_EQ(first.receive_text(), "\"e\"");
  EXPECT_EQ(second.receive_text(), "\"e\"");
  EXPECT_EQ(taker.text("BLPOP", "ring", "0"), "[\"ring\", \"e\"]");
  first.send("BLMOVE", "ring", "ring", "LEFT", "RIGHT", "0");
  ASSERT_TRUE(blocked(1));
  client_.run("RPUSH", "ring", "f");
  EXPECT_EQ(first.receive_text(), "\"f\"");
}

TEST_P(BlockedPops, EndWithTheirTimeoutOrWhenTheyAreUnblocked) {
  EXPECT_EQ(client_.text("BLPOP", "l", "0.0001"), "(nil array)");
  EXPECT_EQ(client_.text("BLMOVE", "l", "m", "LEFT", "LEFT", "0.01"), "(nil array)");
  EXPECT_EQ(client_.text("BLPOP", "l", "-1"), "(error) ERR timeout is negative");
  EXPECT_EQ(client_.text("BLPOP", "l", "x"), "(error) ERR timeout is not a float or out of range");
  EXPECT_EQ(client_.text("BLPOP", "l", "1e300"), "(error) ERR timeout is out of range");
  TestClient waiter(harness_);
  const std::string id = waiter.text("CLIENT", "ID");
  for (const std::string_view timeout : {"0", "1000000000000"}) {
    waiter.send("BLPOP", "l", timeout);
    ASSERT_TRUE(blocked(1));
    EXPECT_EQ(client_.text("CLIENT", "UNBLOCK", id), "1");
    EXPECT_EQ(waiter.receive_text(), "(nil array)");
    EXPECT_EQ(client_.text("CLIENT", "UNBLOCK", id), "0");
  }
  waiter.send("BLPOP", "l", "0");
  ASSERT_TRUE(blocked(1));
  EXPECT_EQ(client_.text("CLIENT", "UNBLOCK", id, "ERROR"), "1");
  EXPECT_EQ(waiter.receive_text(), "(error) UNBLOCKED client unblocked via CLIENT UNBLOCK");
}

TEST_P(BlockedPops, DoNotWaitInTransactions) {
  client_.run("RPUSH", "l", "e");
  client_.run("MULTI");
  client_.run("BLPOP", "l", "0");
  client_.run("BLPOP", "l", "0");
  client_.run("BZPOPMIN", "z", "0");
  client_.run("BLPOP", "l", "never");
  EXPECT_EQ(
      client_.text("EXEC"),
      "[[\"l\", \"e\"], (nil array), (nil array), (error) ERR timeout is not a float or out of "
      "range]");
}

}  // namespace
}  // namespace kvorum::server

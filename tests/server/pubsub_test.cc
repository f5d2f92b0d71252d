// SUBSCRIBE, PUBLISH and related commands, over a socket.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "node_harness.h"
#include "tests/base/sanitized.h"

namespace kvorum::server {
namespace {

TEST(PubSub, CountsReceiversOnAllLoops) {
  NodeHarness harness(3);
  std::vector<std::unique_ptr<TestClient>> subscribers;
  for (int i = 0; i < 6; ++i) {
    subscribers.push_back(std::make_unique<TestClient>(harness));
    subscribers.back()->run("SUBSCRIBE", "news");
    subscribers.back()->run("PSUBSCRIBE", "n*");
  }
  TestClient client(harness);
  EXPECT_EQ(client.text("PUBLISH", "news", "hello"), "12");
  EXPECT_EQ(client.text("PUBSUB", "NUMSUB", "news", "none"), "[\"news\", 6, \"none\", 0]");
  EXPECT_EQ(client.text("PUBSUB", "NUMPAT"), "1");
  EXPECT_EQ(client.text("PUBSUB", "CHANNELS"), "[\"news\"]");
  for (auto& subscriber : subscribers) {
    EXPECT_EQ(subscriber->receive_text(), "[\"message\", \"news\", \"hello\"]");
    EXPECT_EQ(subscriber->receive_text(), "[\"pmessage\", \"n*\", \"news\", \"hello\"]");
  }
}

TEST(PubSub, AllowsFewCommandsInResp2SubscribeMode) {
  NodeHarness harness;
  TestClient client(harness);
  client.run("SUBSCRIBE", "a");
  EXPECT_EQ(client.text("PING"), "[\"pong\", \"\"]");
  EXPECT_EQ(client.text("GET", "k"),
            "(error) ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / "
            "QUIT / RESET are allowed in this context");
  EXPECT_EQ(client.text("RESET"), "RESET");
  EXPECT_EQ(client.text("GET", "k"), "(nil)");
}

TEST(PubSub, PushesInResp3AndAllowsAllCommands) {
  NodeHarness harness;
  TestClient client(harness);
  client.run("HELLO", "3");
  EXPECT_EQ(client.run("SUBSCRIBE", "a").type, resp::Value::Type::kPush);
  EXPECT_EQ(client.text("SET", "k", "v"), "OK");
  client.send("PUBLISH", "a", "m");
  EXPECT_EQ(client.receive().type, resp::Value::Type::kPush);
  EXPECT_EQ(client.receive_text(), "1");
}

TEST(PubSub, ShowsAllSubscribersOfANodeOneOrder) {
  const int messages = scaled(1500, 500, 200);
  NodeHarness harness(3);
  std::vector<std::unique_ptr<TestClient>> subscribers;
  for (int i = 0; i < 3; ++i) {
    subscribers.push_back(std::make_unique<TestClient>(harness));
    subscribers.back()->run("SUBSCRIBE", "news");
  }
  std::vector<std::thread> publishers;
  for (int i = 0; i < 3; ++i) {
    publishers.emplace_back([&harness, messages, i] {
      TestClient client(harness);
      for (int j = 0; j < messages; ++j) client.run("PUBLISH", "news", fmt::format("{}-{}", i, j));
    });
  }
  for (std::thread& publisher : publishers) publisher.join();
  for (int i = 0; i < 3 * messages; ++i) {
    const std::string message = subscribers[0]->receive_text();
    ASSERT_EQ(subscribers[1]->receive_text(), message) << "message " << i;
    ASSERT_EQ(subscribers[2]->receive_text(), message) << "message " << i;
  }
}

TEST(PubSub, CountsSubscribersInAFlatArrayInResp3Too) {
  NodeHarness harness;
  TestClient client(harness);
  client.run("HELLO", "3");
  EXPECT_EQ(client.text("PUBSUB", "NUMSUB", "a", "b"), "[\"a\", 0, \"b\", 0]");
  EXPECT_EQ(client.text("PUBSUB", "SHARDNUMSUB", "a"), "[\"a\", 0]");
}

// Confirmations are messages, not replies.
TEST(PubSub, ConfirmsWhileRepliesAreOff) {
  NodeHarness harness;
  TestClient client(harness);
  client.send("CLIENT", "REPLY", "OFF");
  client.send("SUBSCRIBE", "a", "b");
  EXPECT_EQ(client.receive_text(), "[\"subscribe\", \"a\", 1]");
  EXPECT_EQ(client.receive_text(), "[\"subscribe\", \"b\", 2]");
  client.send("PING");
  client.send("UNSUBSCRIBE", "b");
  EXPECT_EQ(client.receive_text(), "[\"unsubscribe\", \"b\", 1]");

  TestClient queuing(harness);
  for (const char* word : {"MULTI", "SUBSCRIBE", "PING", "EXEC"}) {
    if (word == std::string("MULTI")) queuing.send("CLIENT", "REPLY", "OFF");
    word == std::string("SUBSCRIBE") ? queuing.send(word, "c") : queuing.send(word);
  }
  EXPECT_EQ(queuing.receive_text(), "[\"subscribe\", \"c\", 1]");
}

TEST(PubSub, RefusesShardChannelsInATransaction) {
  NodeHarness harness;
  TestClient client(harness);
  client.run("MULTI");
  client.run("SSUBSCRIBE", "a");
  client.run("SUBSCRIBE", "b");
  EXPECT_EQ(client.text("EXEC"),
            "[(error) ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client, "
            "[\"subscribe\", \"b\", 1]]");
}

// Redis counts PUBLISH among the commands that may be replicated.
TEST(PubSub, IsHeldByAPauseOfWrites) {
  NodeHarness harness(2);
  TestClient client(harness);
  TestClient subscriber(harness);
  subscriber.run("SUBSCRIBE", "news");
  subscriber.run("SSUBSCRIBE", "news");
  std::vector<std::unique_ptr<TestClient>> held;
  for (int i = 0; i < 3; ++i) held.push_back(std::make_unique<TestClient>(harness));
  held[2]->run("MULTI");
  held[2]->run("PUBLISH", "news", "queued");
  EXPECT_EQ(client.text("CLIENT", "PAUSE", "100000", "WRITE"), "OK");
  held[0]->send("PUBLISH", "news", "1");
  held[1]->send("SPUBLISH", "news", "1");
  held[2]->send("EXEC");
  // After these replies, both loops have read what was sent before.
  for (int i = 0; i < 2; ++i) EXPECT_EQ(TestClient(harness).text("GET", "k"), "(nil)");
  EXPECT_EQ(subscriber.text("PING"), "[\"pong\", \"\"]");
  EXPECT_EQ(client.text("CLIENT", "UNPAUSE"), "OK");
  EXPECT_EQ(held[0]->receive_text(), "1");
  EXPECT_EQ(held[1]->receive_text(), "1");
  EXPECT_EQ(held[2]->receive_text(), "[1]");
}

}  // namespace
}  // namespace kvorum::server

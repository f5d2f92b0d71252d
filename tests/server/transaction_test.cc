// MULTI, EXEC, WATCH, and the order of replies, over a socket.

#include <gmock/gmock.h>

#include "node_harness.h"

namespace kvorum::server {
namespace {

TEST(Transaction, AppliesAllOfItsCommandsInOneEntry) {
  NodeHarness harness;
  TestClient client(harness);
  EXPECT_EQ(client.text("MULTI"), "OK");
  EXPECT_EQ(client.text("SET", "a", "1"), "QUEUED");
  EXPECT_EQ(client.text("INCR", "a"), "QUEUED");
  EXPECT_EQ(client.text("GET", "a"), "QUEUED");
  EXPECT_EQ(client.text("EXEC"), "[OK, 2, \"2\"]");
}

TEST(Transaction, PutsRepliesOfLocalCommandsInTheirPlaces) {
  for (uint32_t io_threads : {1u, 3u}) {
    NodeHarness harness(io_threads);
    TestClient client(harness);
    client.run("MULTI");
    client.run("PING");
    client.run("INCR", "n");
    client.run("PUBLISH", "ch", "m");
    client.run("GET", "n");
    EXPECT_EQ(client.text("EXEC"), "[PONG, 1, 0, \"1\"]");
    client.run("MULTI");
    client.run("GET", "n");
    client.run("ECHO", "between");
    client.run("GET", "absent");
    EXPECT_EQ(client.text("EXEC"), "[\"1\", \"between\", (nil)]");
  }
}

TEST(Transaction, KeepsTheOrderOfRepliesInAPipeline) {
  NodeHarness harness;
  TestClient client(harness);
  constexpr int kRounds = 200;
  std::string pipeline;
  for (int i = 0; i < kRounds; ++i) {
    pipeline +=
        "INCR n\r\nMULTI\r\nINCR n\r\nMULTI\r\nGET n\r\nEXEC\r\nSELECT 1\r\nSELECT x\r\n"
        "MULTI\r\nINCR n\r\nEXEC\r\nSELECT 0\r\n";
    if (i % 10 == 0) pipeline += "MULTI\r\nINCR\r\nEXEC\r\nMULTI\r\nGET n\r\nPING\r\nEXEC\r\n";
  }
  client.send_bytes(pipeline);
  const auto expect = [&](std::initializer_list<std::string> replies) {
    for (const std::string& reply : replies) {
      EXPECT_THAT(client.receive_text(), testing::StartsWith(reply));
    }
  };
  for (int i = 0; i < kRounds && !HasFailure(); ++i) {
    const std::string even = std::to_string(2 * i + 2);
    expect({std::to_string(2 * i + 1), "OK", "QUEUED", "(error) ERR MULTI", "QUEUED",
            "[" + even + ", \"" + even + "\"]", "OK", "(error) ERR", "OK", "QUEUED",
            "[" + std::to_string(i + 1) + "]", "OK"});
    if (i % 10 != 0) continue;
    expect({"OK", "(error) ERR wrong", "(error) EXECABORT", "OK", "QUEUED", "QUEUED",
            "[\"" + even + "\", PONG]"});
  }
}

TEST(Transaction, IsAbortedByAMistakeWhileQueuing) {
  NodeHarness harness;
  TestClient client(harness);
  client.run("MULTI");
  EXPECT_TRUE(client.run("SET", "only-a-key").is_error());
  EXPECT_EQ(client.text("SET", "a", "1"), "QUEUED");
  EXPECT_EQ(client.text("EXEC"),
            "(error) EXECABORT Transaction discarded because of previous errors.");
  EXPECT_EQ(client.text("GET", "a"), "(nil)");
}

TEST(Transaction, IsDiscardedByAMalformedExec) {
  NodeHarness harness;
  TestClient client(harness);
  constexpr std::string_view kMalformed =
      "(error) EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' "
      "command";
  EXPECT_EQ(client.text("EXEC", "x"), kMalformed);
  client.run("WATCH", "a");
  client.run("MULTI");
  client.run("SET", "a", "1");
  EXPECT_EQ(client.text("EXEC", "x"), kMalformed);
  EXPECT_EQ(client.text("EXEC"), "(error) ERR EXEC without MULTI");
  EXPECT_EQ(client.text("SET", "a", "2"), "OK");
  client.run("MULTI");
  client.run("GET", "a");
  EXPECT_EQ(client.text("EXEC"), "[\"2\"]");
}

TEST(Transaction, ThatWritesIsRefusedWhenItReadsTooMuch) {
  NodeHarness harness(1, [](Config& config) { config.server.max_pending_bytes = 16 << 20; });
  TestClient client(harness);
  client.run("SET", "large", std::string(2 << 20, 'v'));
  client.run("MULTI");
  client.run("SET", "a", "1");
  for (int i = 0; i < 5; ++i) client.run("GET", "large");
  EXPECT_THAT(client.text("EXEC"), testing::HasSubstr("server.max_pending_bytes"));
  EXPECT_EQ(client.text("GET", "a"), "(nil)");
}

TEST(Watch, IsBoundedAsKeysAndCommandsAre) {
  NodeHarness harness(1, [](Config& config) {
    config.server.max_command_bytes = config.server.max_bulk_bytes = 1 << 20;
    config.storage.max_value_bytes = 1 << 20;
  });
  TestClient client(harness);
  EXPECT_EQ(client.text("WATCH", std::string(70'000, 'w')),
            "(error) ERR key exceeds maximum allowed size (65536 bytes)");
  client.run("MULTI");
  EXPECT_THAT(client.text("EXEC"), testing::HasSubstr("EXECABORT"));
  auto key = [](int i) { return std::to_string(i) + std::string(60'000, 'w'); };
  for (int i = 0; i < 17; ++i) EXPECT_EQ(client.text("WATCH", key(i)), "OK");
  EXPECT_EQ(client.text("WATCH", key(3)), "OK");
  EXPECT_THAT(client.text("WATCH", key(17)), testing::HasSubstr("server.max_command_bytes"));
}

TEST(Transaction, GoesOnAfterACommandThatFailsWhenItRuns) {
  NodeHarness harness;
  TestClient client(harness);
  client.run("SET", "text", "abc");
  client.run("MULTI");
  client.run("INCR", "text");
  client.run("SET", "b", "2");
  resp::Value reply = client.run("EXEC");
  ASSERT_EQ(reply.elements.size(), 2u);
  EXPECT_TRUE(reply.elements[0].is_error());
  EXPECT_EQ(client.text("GET", "b"), "\"2\"");
}

TEST(Transaction, IsRefusedWhereRedisRefusesIt) {
  NodeHarness harness;
  TestClient client(harness);
  EXPECT_EQ(client.text("EXEC"), "(error) ERR EXEC without MULTI");
  EXPECT_EQ(client.text("DISCARD"), "(error) ERR DISCARD without MULTI");
  client.run("MULTI");
  EXPECT_EQ(client.text("MULTI"), "(error) ERR MULTI calls can not be nested");
  EXPECT_EQ(client.text("WATCH", "a"), "(error) ERR WATCH inside MULTI is not allowed");
  EXPECT_EQ(client.text("DISCARD"), "OK");
}

TEST(Watch, StopsATransactionWhoseKeyChanged) {
  NodeHarness harness;
  TestClient client(harness);
  TestClient other(harness);
  client.run("SET", "a", "1");
  EXPECT_EQ(client.text("WATCH", "a"), "OK");
  other.run("SET", "a", "1");
  client.run("MULTI");
  client.run("SET", "b", "2");
  EXPECT_EQ(client.run("EXEC").type, resp::Value::Type::kNullArray);
  EXPECT_EQ(client.text("GET", "b"), "(nil)");
}

TEST(Watch, StopsATransactionThatOnlyReads) {
  NodeHarness harness;
  TestClient client(harness);
  TestClient other(harness);
  client.run("WATCH", "a");
  other.run("SET", "a", "1");
  client.run("MULTI");
  client.run("GET", "a");
  EXPECT_EQ(client.run("EXEC").type, resp::Value::Type::kNullArray);
}

TEST(Watch, StopsATransactionWhoseKeyExpired) {
  NodeHarness harness;
  TestClient client(harness);
  // On a busy machine, the key may expire before WATCH.
  for (int ms = 30; client.text("EXISTS", "a") == "0"; ms *= 2) {
    client.run("UNWATCH");
    client.run("SET", "a", "1", "PX", std::to_string(ms));
    client.run("WATCH", "a");
  }
  ASSERT_TRUE(eventually([&] { return client.text("EXISTS", "a") == "0"; }));
  client.run("MULTI");
  client.run("SET", "a", "2");
  EXPECT_EQ(client.run("EXEC").type, resp::Value::Type::kNullArray);
}

TEST(Watch, StopsATransactionWhoseKeyHasComeAndGone) {
  NodeHarness harness;
  TestClient client(harness);
  TestClient other(harness);
  for (const char* command : {"GET", "INCR"}) {
    client.run("WATCH", "lock");
    other.run("SET", "lock", "1");
    other.run("DEL", "lock");
    client.run("MULTI");
    client.run(command, "balance");
    EXPECT_EQ(client.run("EXEC").type, resp::Value::Type::kNullArray) << command;
  }
}

TEST(Watch, IsForgottenByUnwatchExecAndDiscard) {
  NodeHarness harness;
  TestClient client(harness);
  TestClient other(harness);
  for (const char* forget : {"UNWATCH", "EXEC", "DISCARD"}) {
    client.run("WATCH", "a");
    if (std::string_view(forget) != "UNWATCH") client.run("MULTI");
    client.run(forget);
    other.run("INCR", "a");
    client.run("MULTI");
    client.run("SET", "b", forget);
    EXPECT_EQ(client.text("EXEC"), "[OK]") << forget;
  }
}

TEST(Pipeline, AnswersInTheOrderOfRequestsWhateverTheyAre) {
  NodeHarness harness;
  TestClient client(harness);
  for (int i = 0; i < 200; ++i) {
    std::string value = std::to_string(i);
    client.send("SET", "k", value);
    client.send("GET", "k");
    client.send("SET", "k", "behind the read");
    client.send("NOSUCH");
    client.send("INCR", "n");
    client.send("INCR", "n");
    client.send("SET", "k", value, "EX", "0");
  }
  for (int i = 0; i < 200; ++i) {
    EXPECT_EQ(client.receive_text(), "OK");
    EXPECT_EQ(client.receive_text(), "\"" + std::to_string(i) + "\"");
    EXPECT_EQ(client.receive_text(), "OK");
    EXPECT_TRUE(client.receive().is_error());
    EXPECT_EQ(client.receive_text(), std::to_string(2 * i + 1));
    EXPECT_EQ(client.receive_text(), std::to_string(2 * i + 2));
    EXPECT_TRUE(client.receive().is_error());
  }
}

TEST(Pipeline, IsAnsweredWholeWhenTheClientSendsNoMore) {
  NodeHarness harness;
  TestClient client(harness);
  for (int i = 0; i < 50; ++i) client.send("INCR", "n");
  client.end_output();
  for (int i = 1; i <= 50; ++i) EXPECT_EQ(client.receive_text(), std::to_string(i));
  EXPECT_TRUE(client.closed_by_server());
}

TEST(Protocol, ErrorsEndThatConnectionAlone) {
  NodeHarness harness;
  TestClient good(harness);
  TestClient bad(harness);
  bad.send("INCR", "n");
  bad.send_bytes("*1\r\n!oops\r\n");
  EXPECT_EQ(bad.receive_text(), "1");
  EXPECT_EQ(bad.receive_text(), "(error) ERR Protocol error: expected '$', got '!'");
  EXPECT_TRUE(bad.closed_by_server());
  EXPECT_EQ(good.text("PING"), "PONG");
}

TEST(Protocol, HttpEndsTheConnection) {
  NodeHarness harness;
  TestClient client(harness);
  client.send_bytes("POST / HTTP/1.1\r\nHost: x\r\n\r\nSET a 1\r\n");
  EXPECT_TRUE(client.closed_by_server());
  TestClient other(harness);
  EXPECT_EQ(other.text("GET", "a"), "(nil)");
}

TEST(Consistency, LinearizableReadsSeeTheirOwnAndOthersWrites) {
  NodeHarness harness(2);
  TestClient writer(harness);
  TestClient reader(harness);
  ASSERT_EQ(reader.text("CLIENT", "CONSISTENCY", "LINEARIZABLE"), "OK");
  for (int i = 0; i < 100; ++i) {
    std::string value = std::to_string(i);
    ASSERT_EQ(writer.text("SET", "k", value), "OK");
    ASSERT_EQ(reader.text("GET", "k"), "\"" + value + "\"");
  }
  for (int i = 0; i < 50; ++i) reader.send("GET", "k");
  for (int i = 0; i < 50; ++i) EXPECT_EQ(reader.receive_text(), "\"99\"");
}

TEST(Consistency, LeaseReadsSeeWhatAnotherLoopAcknowledged) {
  NodeHarness harness(3);
  TestClient first(harness);
  TestClient second(harness);
  for (int i = 0; i < 300; ++i) {
    std::string value = std::to_string(i);
    ASSERT_EQ(first.text("SET", "k", value), "OK");
    ASSERT_EQ(second.text("GET", "k"), "\"" + value + "\"");
  }
}

}  // namespace
}  // namespace kvorum::server

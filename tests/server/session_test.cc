// What a connection gets as replies, and when it is closed, in the words and bytes of Redis 7.

#include <fmt/format.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node_harness.h"

namespace kvorum::server {
namespace {

class SessionTest : public ::testing::TestWithParam<uint32_t> {
 protected:
  // What the server sends to a new connection for these inline commands.
  std::string bytes_for(const std::vector<std::string_view>& commands) {
    TestClient client(harness_);
    for (std::string_view command : commands) client.send_bytes(fmt::format("{}\r\n", command));
    client.send_bytes("ECHO the-end\r\n");
    constexpr std::string_view kEnd = "$7\r\nthe-end\r\n";
    std::string bytes = client.receive_bytes(kEnd);
    bytes.resize(bytes.size() - kEnd.size());
    return bytes;
  }
  std::string clients() {
    const std::string info = client_.run("INFO", "clients").text;
    const size_t begin = info.find("connected_clients:");
    return info.substr(begin, info.find('\r', begin) - begin);
  }
  std::string blocked() {
    const std::string info = client_.run("INFO", "clients").text;
    const size_t begin = info.find("blocked_clients:");
    return info.substr(begin, info.find('\r', begin) - begin);
  }
  static std::string id_of(TestClient& client) {
    return std::to_string(client.run("CLIENT", "ID").integer);
  }

  NodeHarness harness_{GetParam()};
  TestClient client_{harness_};
};

INSTANTIATE_TEST_SUITE_P(Loops, SessionTest, ::testing::ValuesIn(loop_counts()));

TEST_P(SessionTest, IsSilencedWithinATransactionAsRedisDoesIt) {
  client_.run("SET", "a", "1");
  // If the remaining replies are suppressed, the array is incomplete.
  for (std::string_view command : {"SET a 1", "GET a", "PUBLISH a 1"}) {
    EXPECT_EQ(bytes_for({"MULTI", "CLIENT REPLY OFF", command, "EXEC", "PING", "CLIENT REPLY ON"}),
              "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n")
        << command;
  }
  EXPECT_EQ(bytes_for({"MULTI", "SET a 1", "CLIENT REPLY OFF", "GET a", "CLIENT REPLY ON", "GET a",
                       "EXEC", "PING"}),
            "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n"
            "*5\r\n+OK\r\n+OK\r\n$1\r\n1\r\n+PONG\r\n");
  EXPECT_EQ(bytes_for({"CLIENT REPLY OFF", "MULTI", "SET a 1", "CLIENT REPLY ON", "GET a", "EXEC",
                       "PING"}),
            "+OK\r\n$1\r\n1\r\n+PONG\r\n");
}

TEST_P(SessionTest, SkipsTheReplyAfterATransaction) {
  client_.run("SET", "a", "1");
  for (std::string_view command : {"GET a", "GETEX a"}) {
    EXPECT_EQ(bytes_for({"MULTI", "CLIENT REPLY SKIP", command, "EXEC", "PING", "PING"}),
              "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$1\r\n1\r\n+PONG\r\n")
        << command;
  }
  EXPECT_EQ(bytes_for({"CLIENT REPLY SKIP", "MULTI", "SET a 1", "EXEC", "PING"}),
            "+QUEUED\r\n*1\r\n+OK\r\n+PONG\r\n");
  EXPECT_EQ(bytes_for({"MULTI", "CLIENT REPLY FOO", "EXEC"}),
            "+OK\r\n+QUEUED\r\n*1\r\n-ERR syntax error\r\n");
}

TEST_P(SessionTest, ChangesItsProtocolWithinATransaction) {
  for (std::string_view get : {"GET none", "GETDEL none"}) {
    TestClient client(harness_);
    for (std::string_view command : {"MULTI", "GET none", "HELLO 3"}) {
      client.send_bytes(fmt::format("{}\r\n", command));
    }
    client.send_bytes(fmt::format("{}\r\nCONFIG GET appendonly\r\nHELLO 4\r\n{}\r\n", get, get));
    client.send_bytes(fmt::format("HELLO 2\r\n{}\r\nEXEC\r\n", get));
    const std::string reply = client.receive_bytes("modules\r\n*0\r\n$-1\r\n");
    const std::string_view between =
        "$7\r\nmodules\r\n*0\r\n_\r\n%1\r\n$10\r\nappendonly\r\n$3\r\nyes\r\n"
        "-NOPROTO unsupported protocol version\r\n_\r\n*14\r\n";
    EXPECT_NE(reply.find("*8\r\n$-1\r\n%7\r\n"), std::string::npos) << reply;
    EXPECT_NE(reply.find(between), std::string::npos) << reply;
    EXPECT_EQ(client.run("GET", "none").type, resp::Value::Type::kNull);
  }
}

TEST_P(SessionTest, SelectsOneDatabaseInRedisWords) {
  EXPECT_EQ(client_.text("SELECT", "0"), "OK");
  const std::string not_a_number = "(error) ERR value is not an integer or out of range";
  for (const char* index : {"abc", "1x", "99999999999999999999"}) {
    EXPECT_EQ(client_.text("SELECT", index), not_a_number) << index;
  }
  for (const char* index : {"2147483648", "-2147483649"}) {
    EXPECT_EQ(client_.text("SELECT", index),
              "(error) ERR value is out of range, value must between -2147483648 and 2147483647");
  }
  EXPECT_EQ(client_.text("SELECT", "99"), "(error) ERR DB index is out of range");
}

TEST_P(SessionTest, NeedsAPasswordOnlyWhileOneIsRequired) {
  const std::string refused = "(error) NOAUTH Authentication required.";
  ASSERT_EQ(client_.text("CONFIG", "SET", "requirepass", "pw"), "OK");
  TestClient stranger(harness_);
  EXPECT_EQ(stranger.text("GET", "x"), refused);
  EXPECT_EQ(client_.text("GET", "x"), "(nil)");
  ASSERT_EQ(client_.text("CONFIG", "SET", "requirepass", ""), "OK");
  EXPECT_EQ(stranger.text("GET", "x"), "(nil)");
  // This argument is longer than allowed before authentication.
  EXPECT_EQ(stranger.text("SET", "x", std::string(20'000, 'x')), "OK");
  EXPECT_EQ(stranger.run("HELLO", "2").elements.size(), 14U);
  TestClient watcher(harness_);
  watcher.run("SUBSCRIBE", "__watch__:k");
  ASSERT_EQ(client_.text("CONFIG", "SET", "requirepass", "pw"), "OK");
  EXPECT_EQ(stranger.text("GET", "x"), refused) << "it never gave one";
  client_.run("SET", "k", "1");
  EXPECT_EQ(watcher.receive().elements.size(), 3U) << "what it asked for it goes on being told";
  EXPECT_EQ(stranger.text("AUTH", "pw"), "OK");
  EXPECT_EQ(stranger.text("DEL", "x"), "1");
}

TEST_P(SessionTest, WaitsForReplicasUntilItsTimeoutOrUnblocked) {
  EXPECT_EQ(client_.text("WAIT", "0", "0"), "0");
  EXPECT_EQ(client_.text("WAIT", "1", "10"), "0");
  EXPECT_EQ(client_.text("WAIT", "1", "-1"), "(error) ERR timeout is negative");
  EXPECT_EQ(client_.text("WAIT", "1", "x"),
            "(error) ERR timeout is not an integer or out of range");
  EXPECT_EQ(client_.text("WAIT", "x", "1"), "(error) ERR value is not an integer or out of range");
  TestClient waiting(harness_);
  const std::string id = id_of(waiting);
  EXPECT_EQ(client_.text("CLIENT", "UNBLOCK", id), "0");
  for (const char* timeout : {"0", "9223372036854775807", "4611686018427387904"}) {
    waiting.send("WAIT", "1", timeout);
    ASSERT_TRUE(eventually([&] { return blocked() == "blocked_clients:1"; }));
    EXPECT_EQ(client_.text("CLIENT", "UNBLOCK", id), "1");
    EXPECT_EQ(waiting.receive_text(), "0");
  }
  waiting.send("WAIT", "1", "0");
  ASSERT_TRUE(eventually([&] { return client_.text("CLIENT", "UNBLOCK", id, "ERROR") == "1"; }));
  EXPECT_EQ(waiting.receive_text(), "(error) UNBLOCKED client unblocked via CLIENT UNBLOCK");
  EXPECT_EQ(waiting.text("PING"), "PONG");
}

// Also if more input follows the command than is read ahead for other waiting commands.
TEST_P(SessionTest, EndsWithItsClientWhateverItWaitsFor) {
  const std::string much(1 << 20, 'x');
  for (const bool with_more : {false, true}) {
    TestClient waits(harness_);
    TestClient reads(harness_);
    waits.send("WAIT", "1", "0");
    reads.send("XREAD", "BLOCK", "0", "STREAMS", "__watch__:none", "$");
    ASSERT_TRUE(eventually([&] { return blocked() == "blocked_clients:2"; }));
    for (TestClient* client : {&waits, &reads}) {
      if (with_more) client->send("ECHO", much);
      if (with_more) client->send("ECHO", much);
      client->send("SET", "k", "1");
      client->close();
    }
    EXPECT_TRUE(eventually([&] { return clients() == "connected_clients:1"; })) << with_more;
    EXPECT_EQ(client_.text("EXISTS", "k"), "0") << "what is behind is not done, as in Redis";
  }
}

TEST_P(SessionTest, EndsWithItsClientDuringAPause) {
  TestClient paused(harness_);
  paused.run("PING");
  ASSERT_EQ(client_.text("CLIENT", "PAUSE", "1000000", "WRITE"), "OK");
  paused.send("SET", "k", "1");
  paused.close();
  EXPECT_TRUE(eventually([&] { return clients() == "connected_clients:1"; }));
  EXPECT_EQ(client_.text("CLIENT", "UNPAUSE"), "OK");
  EXPECT_EQ(client_.text("EXISTS", "k"), "0");
}

// Two connections that send nothing are closed one after the other, each after a second. Older
// connections that do anything at all stay open.
TEST_P(SessionTest, IsNotIdleWhileItSendsOrWaits) {
  TestClient uploading(harness_);
  TestClient mistaken(harness_);
  TestClient paused(harness_);
  paused.run("PING");
  uploading.send_bytes("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n");
  ASSERT_EQ(client_.text("CLIENT", "PAUSE", "1000000", "WRITE"), "OK");
  paused.send("SET", "p", "1");
  ASSERT_EQ(client_.text("CONFIG", "SET", "timeout", "1"), "OK");
  size_t sent = 0;
  for (int i = 0; i < 2; ++i) {
    TestClient idle(harness_);
    idle.run("PING");
    ASSERT_TRUE(eventually([&] {
      uploading.send_bytes("x");
      ++sent;
      EXPECT_TRUE(mistaken.run("NOSUCH").is_error());
      return clients() == "connected_clients:4";
    }));
    EXPECT_TRUE(idle.closed_by_server());
  }
  ASSERT_EQ(client_.text("CLIENT", "UNPAUSE"), "OK");
  EXPECT_EQ(paused.receive_text(), "OK");
  uploading.send_bytes(std::string(1'000'000 - sent, 'x') + "\r\n");
  EXPECT_EQ(uploading.receive_text(), "OK");
  EXPECT_EQ(mistaken.text("PING"), "PONG");
}

// The wait ends in the same turn in which the loop looks for idle connections.
TEST_P(SessionTest, IsNotIdleWhenItsWaitHasJustEnded) {
  std::vector<std::unique_ptr<TestClient>> waiting;
  for (int i = 0; i < 12; ++i) waiting.push_back(std::make_unique<TestClient>(harness_));
  for (auto& client : waiting) client->run("PING");
  ASSERT_EQ(client_.text("CONFIG", "SET", "timeout", "1"), "OK");
  ASSERT_EQ(client_.text("CLIENT", "PAUSE", "1500", "WRITE"), "OK");
  for (auto& client : waiting) client->send("SET", "k", "v");
  for (auto& client : waiting) EXPECT_EQ(client->receive_text(), "OK");
}

}  // namespace
}  // namespace kvorum::server

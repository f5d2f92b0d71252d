// Every option that CONFIG SET accepts, with a check that a running node uses the new value. An
// option without a row here fails the test.

#include "config/options.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "peer/handshake.h"
#include "tests/base/prerequisite.h"
#include "tests/base/sanitized.h"
#include "tests/node/running.h"
#include "tests/server/tracking_client.h"

namespace kvorum::server {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// An address of this machine that is not a loopback address. To the node, a connection from there
// comes from another machine.
std::optional<in_addr> other_address() {
  ifaddrs* all = nullptr;
  EXPECT_EQ(getifaddrs(&all), 0);
  std::optional<in_addr> found;
  for (const ifaddrs* each = all; each != nullptr && !found; each = each->ifa_next) {
    if (each->ifa_addr == nullptr || each->ifa_addr->sa_family != AF_INET) continue;
    if ((each->ifa_flags & IFF_LOOPBACK) != 0 || (each->ifa_flags & IFF_UP) == 0) continue;
    found = reinterpret_cast<const sockaddr_in*>(each->ifa_addr)->sin_addr;
  }
  freeifaddrs(all);
  return found;
}

// A connection from the address `from` to 127.0.0.1:port.
net::Fd connect_from_elsewhere(in_addr from, uint16_t port) {
  net::Fd fd(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in own{};
  own.sin_family = AF_INET;
  own.sin_addr = from;
  EXPECT_EQ(bind(fd.get(), reinterpret_cast<sockaddr*>(&own), sizeof(own)), 0);
  sockaddr_in node{};
  node.sin_family = AF_INET;
  node.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  node.sin_port = htons(port);
  EXPECT_EQ(connect(fd.get(), reinterpret_cast<sockaddr*>(&node), sizeof(node)), 0);
  return fd;
}

// The first line of the reply to `request`.
std::string answer_on(const net::Fd& fd, std::string_view request) {
  EXPECT_EQ(send(fd.get(), request.data(), request.size(), MSG_NOSIGNAL),
            static_cast<ssize_t>(request.size()));
  std::string line;
  char byte = 0;
  while (recv(fd.get(), &byte, 1, 0) == 1 && byte != '\n') line.push_back(byte);
  return line.substr(0, line.find('\r'));
}

void rdb_format(Running& node) {
  node.set("node.rdb_format", "valkey");
  node.client.run("HSET", "hash", "field", "value");
  node.client.run("HEXPIRE", "hash", "100000", "FIELDS", "1", "field");
  TestClient download(node.harness);
  EXPECT_EQ(download.text("REPLCONF", "rdb-only", "1"), "OK");
  download.send("SYNC");
  EXPECT_THAT(download.receive_bytes("value"), HasSubstr("VALKEY080"));
}

void protected_mode(Running& node) {
  const std::optional<in_addr> elsewhere = other_address();
  KVORUM_NEEDS(elsewhere, "an address other than loopback");
  const std::string members = node.client.text("RAFT", "MEMBERS");
  const size_t address = members.find("127.0.0.1:") + std::string_view("127.0.0.1:").size();
  const auto peer_port = static_cast<uint16_t>(std::stoul(members.substr(address)));
  auto ask_client_port = [&] {
    return answer_on(connect_from_elsewhere(*elsewhere, node.harness.port()), "PING\r\n");
  };
  auto ask_peer_port = [&](const std::string& secret = "") {
    const net::Fd fd = connect_from_elsewhere(*elsewhere, peer_port);
    peer::DiallerHandshake handshake(secret);
    const std::string challenge = answer_on(fd, handshake.greeting()).substr(1);
    return answer_on(
        fd, std::get<std::string>(handshake.take({peer::Frame::Kind::kStatus, {challenge}})));
  };
  EXPECT_THAT(ask_peer_port(node.client.run("RAFT", "SECRET").text), StartsWith("+OK "));
  EXPECT_THAT(ask_client_port(), StartsWith("-DENIED "));
  EXPECT_THAT(ask_peer_port(), StartsWith("-REFUSED "));
  node.set("protected-mode", "no");
  EXPECT_EQ(ask_client_port(), "+PONG");
  EXPECT_TRUE(eventually([&] { return ask_peer_port().starts_with("+OK "); }));
  node.set("protected-mode", "yes");
  EXPECT_THAT(ask_client_port(), StartsWith("-DENIED "));
  EXPECT_TRUE(eventually([&] { return ask_peer_port().starts_with("-REFUSED "); }));
}

// Without the option, the generated secret is needed as soon as clients need a password.
void peer_secret(Running& node) {
  const std::string members = node.client.text("RAFT", "MEMBERS");
  const size_t address = members.find("127.0.0.1:");
  const std::string peer_port =
      members.substr(address, members.find_first_of(" \"\n", address) - address);
  auto asked_with = [&](const std::string& secret) {
    return peer::ask_member(peer_port, secret, {"cluster"}, std::chrono::seconds(5)).has_value();
  };
  EXPECT_TRUE(asked_with(""));
  node.set("raft.secret", "long and random");
  EXPECT_TRUE(eventually([&] { return asked_with("long and random"); }));
  EXPECT_FALSE(asked_with(""));
  node.set("raft.secret", "");
  node.set("requirepass", "secret");
  EXPECT_TRUE(eventually([&] { return !asked_with(""); }));
}

void requirepass(Running& node) {
  node.set("requirepass", "secret");
  EXPECT_THAT(node.ask_anew("GET", "k"), HasSubstr("NOAUTH"));
  EXPECT_EQ(node.ask_anew("AUTH", "secret"), "OK");
}

void maxclients(Running& node) {
  node.set("maxclients", "1");
  EXPECT_THAT(node.ask_anew("PING"), HasSubstr("max number of clients"));
}

void timeout(Running& node) {
  TestClient idle(node.harness);
  EXPECT_EQ(idle.text("PING"), "PONG");
  node.set("timeout", "1");
  EXPECT_TRUE(idle.closed_by_server());
}

void tcp_keepalive(Running& node) {
  node.set("tcp-keepalive", "123");
  const std::string line = TestClient(node.harness).run("CLIENT", "INFO").text;
  // The node runs in this process, so its sockets can be inspected.
  TestClient other(node.harness);
  const std::string own = other.run("CLIENT", "INFO").text;
  const int fd = std::stoi(own.substr(own.find(" fd=") + 4));
  int idle_s = 0;
  socklen_t size = sizeof(idle_s);
  EXPECT_EQ(getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, &size), 0);
  EXPECT_EQ(idle_s, 123);
}

std::vector<std::string> kinds_of_members(Running& node) {
  std::vector<std::string> kinds;
  for (const resp::Value& member : node.client.run("RAFT", "MEMBERS").elements) {
    kinds.push_back(member.elements.at(7).text);
  }
  return kinds;
}

// One of two voters stops, so the other one has no leader.
void request_timeout(Running& node) {
  const std::string members = node.client.text("RAFT", "MEMBERS");
  const size_t address = members.find("127.0.0.1:");
  NodeHarness second(1, [&](Config& config) {
    config.raft.join = members.substr(address, members.find('"', address) - address);
  });
  std::string id;
  ASSERT_TRUE(eventually([&] {
    const resp::Value all = node.client.run("RAFT", "MEMBERS");
    for (const resp::Value& member : all.elements) {
      if (member.elements.at(7).text == "learner") id = member.elements.at(1).text;
    }
    return all.elements.size() == 2;
  }));
  if (!id.empty()) node.client.run("RAFT", "PROMOTE", id);
  const std::vector<std::string> voters(2, "voter");
  ASSERT_TRUE(eventually([&] { return kinds_of_members(node) == voters; }));
  // The harness's timeout is longer than a client waits.
  node.set("server.request_timeout_ms", "100");
  TestClient reader(node.harness);
  second.stop();
  EXPECT_TRUE(eventually([&] { return reader.run("GET", "k").is_error(); }));
  EXPECT_TRUE(eventually([&] { return node.client.run("APPEND", "k", "v").is_error(); }));
}

std::string last_index(Running& node) {
  const resp::Value status = node.client.run("RAFT", "STATUS");
  for (size_t i = 0; i + 1 < status.elements.size(); i += 2) {
    if (status.elements[i].text == "last_index") return status.elements[i + 1].text;
  }
  return {};
}

// Members compare their states through the log, so the log grows although nobody writes.
void check_interval(Running& node) {
  node.set("raft.check_interval_s", "0");
  const std::string members = node.client.text("RAFT", "MEMBERS");
  const size_t address = members.find("127.0.0.1:");
  NodeHarness second(1, [&](Config& config) {
    config.raft.join = members.substr(address, members.find('"', address) - address);
  });
  std::string quiet;
  int same = 0;
  ASSERT_TRUE(eventually([&] {
    const std::string now = last_index(node);
    same = now == quiet ? same + 1 : 0;
    quiet = now;
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    return same > 30 && node.client.run("RAFT", "MEMBERS").elements.size() == 2;
  }));
  node.set("raft.check_interval_s", "1");
  EXPECT_TRUE(eventually([&] { return last_index(node) != quiet; }));
}

void largest_command(Running& node) {
  EXPECT_EQ(node.client.text("STRLEN", std::string(10, 'k')), "0");
  node.client.send("CONFIG", "SET", "proto-max-bulk-len", "1mb", "client-query-buffer-limit",
                   "1mb");
  EXPECT_EQ(node.client.receive_text(), "OK");
  const std::string part(600 << 10, 'x');
  node.client.send("MSET", "a", part, "b", part);
  EXPECT_THAT(node.client.receive_text(), HasSubstr("too big request, the limit is 1048576"));
}

void largest_argument(Running& node) {
  const std::string argument(1200 << 10, 'x');
  EXPECT_EQ(node.client.run("ECHO", argument).text.size(), argument.size());
  node.set("proto-max-bulk-len", "1mb");
  node.client.send("ECHO", argument);
  EXPECT_THAT(node.client.receive_text(), HasSubstr("invalid bulk length"));
}

// For options that limit what is unsent at the end of a turn. The replies are too large for the
// socket.
void unsent_replies(Running& node, std::string_view name, std::string_view value) {
  const std::string large(200 << 10, 'x');
  node.client.run("SET", "k", large);
  TestClient reader(node.harness);
  auto read_much = [&] {
    std::vector<std::string_view> keys(100, "k");
    keys.front() = "MGET";
    reader.send_args(TestClient::Args(keys));
    return reader.receive();
  };
  EXPECT_EQ(read_much().elements.size(), 99U);
  node.set(name, value);
  EXPECT_TRUE(read_much().is_error());
}

void pending_bytes(Running& node) {
  node.set("maxmemory-clients", "1mb");
  TestClient sender(node.harness);
  sender.send_bytes("*2\r\n$4\r\nECHO\r\n$2097152\r\n" + std::string(2 << 20, 'x') + "\r\n");
  EXPECT_THAT(sender.receive().text, HasSubstr("does not fit into server.max_pending_bytes"));
}

// At one byte a second, the scrub would not end.
void scrub(Running& node) {
  node.set("storage.scrub_bytes_per_second", "1");
  node.set("storage.scrub_interval_s", "1");
  ASSERT_TRUE(eventually([&] { return node.number("uptime_in_seconds") >= 3; }));
  EXPECT_EQ(node.number("store_last_scrub_time"), 0U);
  node.set("storage.scrub_bytes_per_second", "0");
  EXPECT_TRUE(eventually([&] { return node.number("store_last_scrub_time") > 0; }));
}

void unsent_messages(Running& node) {
  TestClient listener(node.harness);
  listener.run("SUBSCRIBE", "news");
  const std::string large(100 << 10, 'x');
  node.client.run("PUBLISH", "news", large);
  EXPECT_EQ(listener.receive().elements.size(), 3U);
  node.set("server.output_buffer_pubsub", "50000 0 0");
  node.client.run("PUBLISH", "news", large);
  EXPECT_TRUE(listener.receive().is_error());
}

void held_feature_level(Running&) {
  NodeHarness harness(1, [](Config& config) { config.raft.hold_feature_level = true; });
  TestClient client(harness);
  auto is_old = [&] {
    return client.run("INFO", "raft").text.find("raft_feature_level:11\r") != std::string::npos;
  };
  EXPECT_TRUE(is_old());
  EXPECT_EQ(client.text("CONFIG", "SET", "raft.hold_feature_level", "no"), "OK");
  EXPECT_TRUE(eventually([&] { return !is_old(); }));
}

void default_consistency(Running& node) {
  EXPECT_EQ(node.ask_anew("CLIENT", "CONSISTENCY"), "\"LEASE\"");
  node.set("reads.default_consistency", "eventual");
  EXPECT_EQ(node.ask_anew("CLIENT", "CONSISTENCY"), "\"EVENTUAL\"");
}

void checkpoint_interval(Running& node) {
  const uint64_t before = node.number("checkpoints");
  node.client.run("SET", "k", "v");
  node.set("storage.checkpoint_interval_s", "1");
  EXPECT_TRUE(eventually([&] { return node.number("checkpoints") > before; }));
}

void checkpoint_log(Running& node) {
  const uint64_t before = node.number("checkpoints");
  node.set("storage.checkpoint_log_bytes", "1mb");
  const std::string value(200 << 10, 'x');
  for (int i = 0; i < 8; ++i) node.client.run("SET", "k", value);
  EXPECT_TRUE(eventually([&] { return node.number("checkpoints") > before; }));
}

void min_free(Running& node) {
  constexpr uint64_t kMost = uint64_t{1} << 40;
  KVORUM_NEEDS(std::filesystem::space(node.harness.folder()).available < kMost,
               "a disk with less room than a node can be told to keep free");
  node.set("storage.min_free_bytes", std::to_string(kMost));
  // A new key each time, because a write that adds nothing may go on.
  int key = 0;
  EXPECT_TRUE(
      eventually([&] { return node.client.run("SET", std::to_string(++key), "v").is_error(); }));
  node.set("storage.min_free_bytes", "0");
  EXPECT_TRUE(eventually([&] { return node.client.text("SET", "new", "v") == "OK"; }));
}

// Keys that are due at the same time are removed by one entry, or by an entry for each key.
void bulk_rows(Running& node) {
  const auto double_list = [&] {
    node.client.run("SORT", "list", "BY", "nosort", "GET", "#", "GET", "#", "STORE", "list");
    return node.client.run("LLEN", "list").integer;
  };
  node.set("storage.max_bulk_rows", "24000");
  node.client.run("RPUSH", "list", "1");
  for (int i = 0; i < 14; ++i) double_list();
  EXPECT_EQ(double_list(), 1 << 14);
  node.set("storage.max_bulk_rows", "200000");
  EXPECT_EQ(double_list(), 1 << 15);
}

void script_limit(Running& node, const std::string& option, const std::string& value) {
  const std::string reads = "return #string.rep('x', 1500000)";
  const std::string writes = "redis.call('set', 'k', 'v') " + reads;
  EXPECT_FALSE(node.client.run("EVAL", writes, "0").is_error());
  node.set(option, value);
  for (const std::string& script : {reads, writes}) {
    EXPECT_NE(node.client.run("EVAL", script, "0").text.find(option), std::string::npos);
  }
}

void denials_kept(Running& node) {
  node.set("acllog-max-len", "2");
  for (const char* user : {"a", "b", "c"}) node.client.run("AUTH", user, "wrong");
  EXPECT_EQ(node.client.run("ACL", "LOG").elements.size(), 2U);
}

void expiry_batch(Running& node) {
  node.set("expiry.max_batch", "1");
  constexpr int kKeys = 30;
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const std::string deadline = std::to_string(now.count() + 300);
  node.client.run("MULTI");
  for (int i = 0; i < kKeys; ++i) {
    node.client.run("SET", std::to_string(i), "v", "PXAT", deadline);
  }
  node.client.run("EXEC");
  const uint64_t before = node.number("raft_applied_index");
  EXPECT_TRUE(eventually([&] { return node.number("expired_keys") >= kKeys; }));
  EXPECT_GE(node.number("raft_applied_index"), before + kKeys - 1);
}

void notifications(Running& node) {
  TestClient listener(node.harness);
  listener.run("SUBSCRIBE", "__keyevent@0__:set");
  node.client.run("SET", "before", "v");
  node.set("notify-keyspace-events", "KEA");
  node.client.run("SET", "after", "v");
  EXPECT_EQ(listener.receive().elements.at(2).text, "after");
}

// With the interval that the node starts with, no message would come while a client waits.
void progress_interval(Running& node) {
  node.set("watch.progress_interval_ms", "100");
  TestClient watcher(node.harness);
  watcher.run("SUBSCRIBE", "__watch__@now:k");
  for (int i = 0; i < 5; ++i) {
    node.client.run("SET", "other", std::to_string(i));
    EXPECT_THAT(watcher.receive().elements.at(2).text, StartsWith("sync "));
  }
}

void stalled_reader(Running& node) {
  node.set("watch.stalled_reader_timeout_s", "1");
  TestClient watcher(node.harness);
  watcher.run("SUBSCRIBE", "__watch__:k");
  const std::string value(250 << 10, 'x');
  for (int i = 0; i < scaled(200, 100, 64); ++i)
    ASSERT_EQ(node.client.text("SET", "k", value), "OK");
  EXPECT_TRUE(eventually([&] { return node.info("watch_watchers_dropped") == "1"; }));
}

void history_bytes(Running& node) {
  node.set("watch.history.max_bytes", "12345678");
  EXPECT_TRUE(eventually([&] { return node.info("watch_history_max_bytes") == "12345678"; }));
}

void history_age(Running& node) {
  node.client.run("SET", "k", "v");
  EXPECT_EQ(node.client.text("XLEN", "__watch__:k"), "1");
  node.set("watch.history.max_age", "1");
  EXPECT_TRUE(eventually([&] { return node.client.text("XLEN", "__watch__:k") == "0"; }));
}

void versioned_prefixes(Running& node) {
  node.set("watch.history.versioned_prefixes", "k");
  node.client.run("SET", "k", "kept");
  node.client.run("DEL", "k");
  EXPECT_THAT(node.client.text("XRANGE", "__watch__:k", "-", "+"), HasSubstr("kept"));
}

void secret_prefixes(Running& node) {
  node.set("watch.history.versioned_prefixes", "*");
  node.set("watch.history.secret_prefixes", "k");
  node.client.run("SET", "k", "hidden");
  node.client.run("DEL", "k");
  const std::string events = node.client.text("XRANGE", "__watch__:k", "-", "+");
  EXPECT_THAT(events, AllOf(HasSubstr("set"), Not(HasSubstr("hidden"))));
}

void tracked_keys(Running& node) {
  TrackingClient cache(node.harness);
  cache.run("CLIENT", "TRACKING", "ON");
  for (const char* key : {"a", "b", "c"}) cache.run("GET", key);
  node.set("tracking-table-max-keys", "1");
  cache.run("GET", "d");
  EXPECT_THAT(cache.push_text(), StartsWith("push[\"invalidate\""));
}

void log_level(Running& node) {
  node.set("loglevel", "critical");
  EXPECT_EQ(spdlog::get_level(), spdlog::level::critical);
  node.set("loglevel", "error");
  EXPECT_EQ(spdlog::get_level(), spdlog::level::err);
}

void slow_commands(Running& node) {
  node.client.run("SLOWLOG", "RESET");
  node.set("slowlog-log-slower-than", "0");
  node.client.run("PING");
  EXPECT_THAT(node.client.text("SLOWLOG", "GET"), HasSubstr("\"PING\""));
}

void slow_commands_kept(Running& node) {
  node.set("slowlog-log-slower-than", "0");
  node.set("slowlog-max-len", "2");
  for (int i = 0; i < 5; ++i) node.client.run("PING");
  EXPECT_EQ(node.client.text("SLOWLOG", "LEN"), "2");
}

void latency_threshold(Running& node) {
  node.client.run("DEBUG", "SLEEP", "0.01");
  EXPECT_EQ(node.client.text("LATENCY", "LATEST"), "[]");
  node.set("latency-monitor-threshold", "5");
  node.client.run("DEBUG", "SLEEP", "0.01");
  EXPECT_THAT(node.client.text("LATENCY", "LATEST"), HasSubstr("command"));
}

void subscription_bytes(Running& node) {
  const std::string name(256 << 10, 'n');
  TestClient client(node.harness);
  EXPECT_THAT(client.text("SUBSCRIBE", name), HasSubstr("subscribe"));
  node.set("server.max_subscription_bytes", "1mb");
  EXPECT_THAT(client.text("SUBSCRIBE", "b"), HasSubstr("too many subscriptions"));
  EXPECT_THAT(client.text("SUBSCRIBE", name), HasSubstr("subscribe"));
}

void compared_patterns(Running& node) {
  node.set("server.max_compared_patterns", "1");
  TestClient client(node.harness);
  EXPECT_THAT(client.text("PSUBSCRIBE", "*a", "*b"), HasSubstr("too many patterns"));
  EXPECT_THAT(client.text("PSUBSCRIBE", "*a"), HasSubstr("psubscribe"));
  EXPECT_THAT(client.text("PSUBSCRIBE", "a*"), HasSubstr("psubscribe"));
  EXPECT_THAT(client.text("PSUBSCRIBE", "__watch__:*b"), HasSubstr("too many patterns"));
  client.run("PUNSUBSCRIBE", "*a");
  EXPECT_THAT(client.text("PSUBSCRIBE", "*b"), HasSubstr("psubscribe"));
}

using Show = std::function<void(Running&)>;

const std::map<std::string, Show>& effects() {
  static const std::map<std::string, Show> kEffects = {
      {"protected-mode", protected_mode},
      {"requirepass", requirepass},
      {"maxclients", maxclients},
      {"timeout", timeout},
      {"tcp-keepalive", tcp_keepalive},
      {"server.request_timeout_ms", request_timeout},
      {"client-query-buffer-limit", largest_command},
      {"proto-max-bulk-len", largest_argument},
      {"maxmemory-clients", pending_bytes},
      {"server.output_buffer_normal",
       [](Running& node) { unsent_replies(node, "server.output_buffer_normal", "1mb 0 0"); }},
      {"client-output-buffer-limit",
       [](Running& node) { unsent_replies(node, "client-output-buffer-limit", "normal 1mb 0 0"); }},
      {"server.output_buffer_pubsub", unsent_messages},
      {"server.max_subscription_bytes", subscription_bytes},
      {"server.max_compared_patterns", compared_patterns},
      {"node.rdb_format", rdb_format},
      {"raft.check_interval_s", check_interval},
      {"raft.hold_feature_level", held_feature_level},
      {"raft.secret", peer_secret},
      {"reads.default_consistency", default_consistency},
      {"storage.checkpoint_interval_s", checkpoint_interval},
      {"storage.checkpoint_log_bytes", checkpoint_log},
      {"storage.min_free_bytes", min_free},
      {"storage.scrub_interval_s", scrub},
      {"storage.scrub_bytes_per_second", scrub},
      {"storage.max_bulk_rows", bulk_rows},
      {"scripts.max_steps",
       [](Running& node) { script_limit(node, "scripts.max_steps", "10000"); }},
      {"scripts.max_memory_bytes",
       [](Running& node) { script_limit(node, "scripts.max_memory_bytes", "1mb"); }},
      {"acllog-max-len", denials_kept},
      {"expiry.max_batch", expiry_batch},
      {"notify-keyspace-events", notifications},
      {"watch.progress_interval_ms", progress_interval},
      {"watch.stalled_reader_timeout_s", stalled_reader},
      {"watch.history.max_bytes", history_bytes},
      {"watch.history.max_age", history_age},
      {"watch.history.versioned_prefixes", versioned_prefixes},
      {"watch.history.secret_prefixes", secret_prefixes},
      {"tracking-table-max-keys", tracked_keys},
      {"loglevel", log_level},
      {"slowlog-log-slower-than", slow_commands},
      {"slowlog-max-len", slow_commands_kept},
      {"latency-monitor-threshold", latency_threshold},
  };
  return kEffects;
}

std::vector<std::string> settable_options() {
  std::vector<std::string> names;
  for (const config::Option& option : config::options()) {
    // These need certificates. The TLS tests in tests/clients and tests/cluster set each of them.
    if (option.path.starts_with("tls.")) continue;
    // tests/server/eviction_test.cc sets each of these.
    if (option.path.starts_with("cache.")) continue;
    // tests/clients/server_commands_test.py sets each of these.
    if (option.config_name.starts_with("commandlog-")) continue;
    // tests/cli/redis_habits_test.py covers the options that only Redis has.
    if (!option.in_file() && !effects().contains(option.config_name)) continue;
    if (option.change == config::Change::kAtRunTime) names.push_back(option.config_name);
  }
  return names;
}

class EveryOption : public ::testing::TestWithParam<std::string> {};

TEST_P(EveryOption, TakesEffectWhenItIsSet) {
  const auto effect = effects().find(GetParam());
  ASSERT_NE(effect, effects().end()) << "add a row that shows what CONFIG SET of it changes";
  Running node;
  effect->second(node);
}

INSTANTIATE_TEST_SUITE_P(Config, EveryOption, ::testing::ValuesIn(settable_options()),
                         [](const auto& option) {
                           std::string name = option.param;
                           std::ranges::replace_if(
                               name, [](char c) { return !std::isalnum(c); }, '_');
                           return name;
                         });

}  // namespace
}  // namespace kvorum::server

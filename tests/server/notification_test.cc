// Keyspace notifications, over a socket: all of those that Redis sends, in the same words.

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/split.h"
#include "node_harness.h"
#include "server/session/subscription.h"
#include "tests/base/sanitized.h"

namespace kvorum::server {
namespace {

TEST(KeyspaceNotifications, FollowTheirSwitch) {
  NodeHarness harness(2);
  TestClient listener(harness);
  TestClient client(harness);
  listener.run("SUBSCRIBE", "__keyspace@0__:k");
  listener.run("SUBSCRIBE", "__keyevent@0__:del");
  client.run("SET", "k", "unheard");
  EXPECT_EQ(client.text("CONFIG", "SET", "notify-keyspace-events", "KEA"), "OK");
  client.run("SET", "k", "1", "EX", "100");
  client.run("DEL", "k");
  std::vector<std::string> heard;
  for (int i = 0; i < 4; ++i) heard.push_back(listener.receive().elements[2].text);
  EXPECT_EQ(heard, (std::vector<std::string>{"set", "expire", "del", "k"}));
}

// A command, and the notifications that redis-server 7.0 sends for it with every class enabled.
struct Notified {
  std::string_view command;
  std::string_view events;
};
constexpr Notified kNotified[] = {
    {"SET k v", "new k, set k"},
    {"SET k w", "set k"},
    {"SET k w GET", "set k"},
    {"SET n1 v GET", "keymiss n1, new n1, set n1"},
    {"SET n2 v XX GET", "keymiss n2"},
    {"SET n3 v XX", ""},
    {"SET n4 v NX GET", "keymiss n4, new n4, set n4"},
    {"GETSET n5 v", "keymiss n5, new n5, set n5"},
    {"GETSET n5 w", "set n5"},
    {"GETDEL n5", "del n5"},
    {"GETDEL n5", "keymiss n5"},
    {"GETEX n5", "keymiss n5"},
    {"GETEX n5 EX 3", "keymiss n5"},
    {"GETEX k EX 100", "expire k"},
    {"GETEX k PERSIST", "persist k"},
    {"GET n5", "keymiss n5"},
    {"MGET n5 k n6", "keymiss n5, keymiss n6"},
    {"STRLEN n5", "keymiss n5"},
    {"GETRANGE n5 0 1", "keymiss n5"},
    {"SUBSTR n5 0 1", "keymiss n5"},
    {"EXISTS n5 n6 k n5", "keymiss n5, keymiss n6, keymiss n5"},
    {"TTL n5", "keymiss n5"},
    {"PTTL n5", "keymiss n5"},
    {"EXPIRETIME n5", "keymiss n5"},
    {"TYPE n5", "keymiss n5"},
    {"TOUCH n5 k", "keymiss n5"},
    {"LCS n5 n6", "keymiss n5, keymiss n6"},
    {"LCS k n6", "keymiss n6"},
    {"DUMP n5", "keymiss n5"},
    {"OBJECT ENCODING n5", ""},
    {"OBJECT FREQ n5", ""},
    {"OBJECT REFCOUNT n5", ""},
    {"OBJECT IDLETIME n5", ""},
    {"MEMORY USAGE n5", ""},
    {"COPY n5 n6", "keymiss n5"},
    {"COPY k n6", "new n6, copy_to n6"},
    {"COPY k n6", ""},
    {"COPY k n6 REPLACE", "new n6, copy_to n6"},
    {"RENAME k n7", "new n7, rename_from k, rename_to n7"},
    {"RENAME n7 n6", "new n6, rename_from n7, rename_to n6"},
    {"RENAMENX n6 n8", "new n8, rename_from n6, rename_to n8"},
    {"RENAMENX n1 n8", ""},
    {"RENAME n8 n8", ""},
    {"RENAME none n8", ""},
    {"INCR i", "new i, incrby i"},
    {"INCR i", "incrby i"},
    {"DECRBY i2 2", "new i2, incrby i2"},
    {"INCRBYFLOAT f 1.5", "new f, incrbyfloat f"},
    {"APPEND ap x", "new ap, append ap"},
    {"APPEND ap x", "append ap"},
    {"SETRANGE sr 2 x", "new sr, setrange sr"},
    {"SETNX sx 1", "new sx, set sx"},
    {"SETNX sx 1", ""},
    {"SETEX se 100 v", "new se, set se, expire se"},
    {"SETEX se 100 v", "set se, expire se"},
    {"PSETEX pe 100000 v", "new pe, set pe, expire pe"},
    {"MSET m1 a m2 b m1 c", "new m1, set m1, new m2, set m2, set m1"},
    {"MSETNX m1 a m3 b", ""},
    {"MSETNX m3 a m3 b", "new m3, set m3, set m3"},
    {"SETBIT b1 1 1", "new b1, setbit b1"},
    {"SETBIT b1 1 1", ""},
    {"SETBIT b1 9 0", "setbit b1"},
    {"GETBIT none 1", "keymiss none"},
    {"BITCOUNT none", "keymiss none"},
    {"BITPOS none 1", "keymiss none"},
    {"BITOP OR b2 b1 none", "keymiss none, new b2, set b2"},
    {"BITOP OR b2 none", "keymiss none, del b2"},
    {"BITOP OR b2 none none", "keymiss none, keymiss none"},
    {"BITFIELD none GET u8 0", "keymiss none"},
    {"BITFIELD b3 SET u8 0 1 SET u8 0 2", "new b3, setbit b3"},
    {"BITFIELD b3 SET u8 0 2", ""},
    {"BITFIELD_RO none GET u8 0", "keymiss none"},
    {"PFADD p1", "new p1, pfadd p1"},
    {"PFADD p1 a", "pfadd p1"},
    {"PFADD p1 a", ""},
    {"PFCOUNT p1", ""},
    {"PFCOUNT p1 none", "keymiss none"},
    {"PFMERGE p2 p1 none", "keymiss p2, keymiss none, new p2, pfadd p2"},
    {"PFMERGE p2", "pfadd p2"},
    {"DEL m1 none", "del m1"},
    {"UNLINK m2", "del m2"},
    {"EXPIRE none 100", ""},
    {"EXPIRE m3 100", "expire m3"},
    {"PERSIST m3", "persist m3"},
    {"PERSIST none", ""},
    {"EXPIRE m3 -1", "del m3"},
    {"KEYS none", ""},
    {"SCAN 0 MATCH none", ""},
    {"RANDOMKEY", ""},
    {"SET k v EX 100", "new k, set k, expire k"},
    {"FLUSHDB", ""},
};

class Listener {
 public:
  explicit Listener(const NodeHarness& harness) : listener_(harness), client_(harness) {
    client_.run("CONFIG", "SET", "notify-keyspace-events", "EAmn");
    listener_.run("PSUBSCRIBE", "__keyevent@0__:*");
  }
  TestClient& client() { return client_; }
  resp::Value run(std::string_view line) {
    const std::vector<std::string_view> words = split(line, ' ');
    client_.send_args(TestClient::Args(words));
    return client_.receive();
  }
  // All events since the last call.
  std::string heard() {
    client_.run("SET", "fence", "1");
    client_.run("DEL", "fence");
    std::string heard;
    while (true) {
      const resp::Value message = listener_.receive();
      const std::string& key = message.elements[3].text;
      const std::string& channel = message.elements[2].text;  // __keyevent@0__:<event>
      const std::string event = channel.substr(channel.find(':') + 1);
      if (key == "fence" && event == "del") return heard;
      if (key == "fence") continue;
      if (!heard.empty()) heard += ", ";
      heard.append(event).append(" ").append(key);
    }
  }

 private:
  TestClient listener_;
  TestClient client_;
};

TEST(KeyspaceNotifications, AreThoseOfRedis) {
  for (uint32_t loops : {1u, 3u}) {
    NodeHarness harness(loops);
    Listener listener(harness);
    for (const Notified& notified : kNotified) {
      listener.run(notified.command);
      EXPECT_EQ(listener.heard(), notified.events) << notified.command;
    }
  }
}

TEST(KeyspaceNotifications, OfATransactionAreThoseOfRedis) {
  NodeHarness harness(2);
  Listener listener(harness);
  for (const char* command : {"MULTI", "GET none", "SET x 1", "GET x", "SET x 2", "DEL x",
                              "SET x 3", "EXISTS none", "EXEC"}) {
    ASSERT_FALSE(listener.run(command).is_error());
  }
  EXPECT_EQ(listener.heard(),
            "keymiss none, new x, set x, set x, del x, new x, set x, keymiss none");
  for (const char* command : {"MULTI", "GET none", "EXEC"}) listener.run(command);
  EXPECT_EQ(listener.heard(), "keymiss none");
}

TEST(KeyspaceNotifications, OfMissesAndNewKeysComeOnlyWhenAskedFor) {
  NodeHarness harness;
  Listener listener(harness);
  listener.run("CONFIG SET notify-keyspace-events KEA");
  listener.run("GET none");
  listener.run("SET k 1");
  EXPECT_EQ(listener.heard(), "set k");
}

// The node has three loops, and new connections go to them in turn.
TEST(KeyspaceNotifications, ThatDidNotFitTheQueueAreReadFromTheHistory) {
  constexpr int kKeys = 2000;
  NodeHarness harness(3, [](Config& config) {
    config.watch.event_queue_size = 1;
    config.watch.notify_keyspace_events = *NotifyFlags::parse("EA");
  });
  TestClient listener(harness);
  TestClient writer(harness);
  TestClient between(harness);
  TestClient neighbour(harness);
  listener.run("SUBSCRIBE", "__keyevent@0__:set");
  neighbour.send("DEBUG", "SLEEP", "0.2");
  for (int i = 0; i < kKeys; ++i) writer.send("SET", std::to_string(i), "1");
  for (int i = 0; i < kKeys; ++i) writer.receive();
  for (int i = 0; i < kKeys; ++i) {
    ASSERT_EQ(listener.receive().elements[2].text, std::to_string(i));
  }
}

TEST(KeyspaceNotifications, AreWholeWhileOthersComeAndGo) {
  const int keys = scaled(3000, 3000, 600);
  NodeHarness harness(
      1, [](Config& config) { config.watch.notify_keyspace_events = *NotifyFlags::parse("EA"); });
  TestClient listener(harness);
  TestClient writer(harness);
  TestClient other(harness);
  listener.run("SUBSCRIBE", "__keyevent@0__:set");
  for (int i = 0; i < keys; ++i) {
    writer.send("SET", std::to_string(i), "1");
    if (i % 10 != 0) continue;
    other.run("SUBSCRIBE", "__watch__:other");
    other.run("UNSUBSCRIBE", "__watch__:other");
  }
  for (int i = 0; i < keys; ++i) {
    ASSERT_EQ(listener.receive().elements[2].text, std::to_string(i));
  }
}

}  // namespace
}  // namespace kvorum::server

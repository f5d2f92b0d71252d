// Exchanges DUMP payloads with a real redis-server: restores what it dumps, and lets it restore
// what we dump then. In both directions, the value must be the one that its own commands return.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <random>
#include <set>

#include "rdb/codec.h"
#include "resp/reply_parser.h"
#include "tests/base/prerequisite.h"
#include "tests/command/command_fixture.h"
#include "tests/command/redis_process.h"
#include "tests/rdb/rdb_payloads.h"

namespace kvorum::command::testing {
namespace {

class RdbExchange : public ::testing::Test {
 protected:
  void SetUp() override {
    KVORUM_NEEDS(RedisProcess::available(), "redis-server");
    redis_.emplace();
    set("sanitize-dump-payload", "yes");
  }

  resp::Value ask(const Words& args) {
    resp::ReplyParser parser;
    parser.feed(redis_->ask(args));
    return **parser.next();
  }
  Words texts(const Words& args) {
    Words texts;
    for (const resp::Value& element : ask(args).elements) texts.push_back(element.text);
    return texts;
  }
  void set(const std::string& option, const std::string& value) {
    ASSERT_EQ(ask({"CONFIG", "SET", option, value}).text, "OK") << option;
  }

  // What the server's commands return for a key that is not a stream.
  rdb::Value content(const std::string& key) {
    const std::string type = ask({"TYPE", key}).text;
    if (type == "string") return ask({"GET", key}).text;
    if (type == "list") return rdb::List{texts({"LRANGE", key, "0", "-1"})};
    if (type == "set") return rdb::Set{texts({"SMEMBERS", key})};
    const bool is_hash = type == "hash";
    const Words pairs =
        texts(is_hash ? Words{"HGETALL", key} : Words{"ZRANGE", key, "0", "-1", "WITHSCORES"});
    rdb::Hash hash;
    rdb::SortedSet set;
    for (size_t i = 0; i < pairs.size(); i += 2) {
      if (is_hash) hash.fields.push_back({pairs[i], pairs[i + 1]});
      if (!is_hash) set.members.push_back({std::strtod(pairs[i + 1].c_str(), nullptr), pairs[i]});
    }
    return is_hash ? rdb::Value(hash) : rdb::Value(set);
  }

  // Checks both directions for the value at `key`.
  void exchange(const std::string& key, const std::string& what) {
    const std::string encoding = ask({"OBJECT", "ENCODING", key}).text;
    SCOPED_TRACE(what + " as " + encoding);
    const std::optional<rdb::Value> dumped = rdb::decode(ask({"DUMP", key}).text);
    ASSERT_TRUE(dumped.has_value());
    EXPECT_TRUE(in_order(*dumped) == in_order(content(key)));
    restore("copy", through_store(ask({"DUMP", key}).text));
    EXPECT_TRUE(in_order(content("copy")) == in_order(*dumped));
    // Since Redis 7.2 a list is compact if it has one node, and we end nodes earlier.
    const std::string copied = ask({"OBJECT", "ENCODING", "copy"}).text;
    EXPECT_TRUE(copied == encoding || (copied == "quicklist" && encoding == "listpack")) << copied;
    encodings_.insert(encoding);
  }

  // What DUMP returns after RESTORE, both of them ours.
  std::string through_store(const std::string& payload) {
    EXPECT_EQ(run_.run({"RESTORE", "k", "0", payload, "REPLACE"}), "OK");
    return run_.dump("k");
  }

  void restore(const std::string& key, const std::string& payload) {
    ASSERT_EQ(ask({"RESTORE", key, "0", payload, "REPLACE"}).text, "OK");
  }

  // Sets and hashes have no order of their own.
  static rdb::Value in_order(rdb::Value value) {
    if (auto* set = std::get_if<rdb::Set>(&value)) std::ranges::sort(set->members);
    if (auto* hash = std::get_if<rdb::Hash>(&value)) {
      std::ranges::sort(hash->fields, {}, &rdb::Field::name);
    }
    return value;
  }

  std::optional<RedisProcess> redis_;
  TestStore store_{StoreKind::kMemory};
  CommandRunner run_{store_.get()};
  std::set<std::string> encodings_;  // that exchange() has seen
};

// Every length and every number that is encoded differently from its neighbours.
Words elements() {
  Words all = {"", "007", "-0", "+1", "1.5", " 1", "9223372036854775808", "-9223372036854775808"};
  for (const int bits : {4, 6, 7, 8, 12, 13, 15, 16, 23, 24, 31, 32, 62, 63}) {
    for (int64_t near = -2; near <= 2; ++near) {
      const auto power = static_cast<int64_t>((uint64_t{1} << bits) - 3);
      all.push_back(std::to_string(power + near));
      all.push_back(std::to_string(-power + near));
    }
  }
  std::ranges::sort(all);
  all.erase(std::unique(all.begin(), all.end()), all.end());
  for (const size_t length : {12, 20, 63, 64, 65, 127, 253, 255, 4094, 4096, 16'383, 16'385}) {
    all.push_back(std::string(length, 'x'));
  }
  return all;
}

// Different words; a few of them are long. Every other one is hard to compress.
Words many(size_t count) {
  std::mt19937 random(static_cast<uint32_t>(count));
  Words all;
  for (size_t i = 0; i < count; ++i) {
    std::string word = std::to_string(i);
    for (size_t n = random() % (i % 100 == 99 ? 500 : 30); n > 0 && i % 3 != 0; --n) {
      word.push_back(static_cast<char>(i % 2 == 0 ? 'a' : random()));
    }
    all.push_back(std::move(word));
  }
  return all;
}

Words call(const std::string& command, const std::string& key, const Words& elements, bool pairs) {
  Words args = {command, key};
  for (size_t i = 0; i < elements.size(); ++i) {
    const std::string other =
        command == "ZADD" ? std::to_string(static_cast<double>(i % 7) / 4) : elements[i / 2];
    if (pairs && command == "ZADD") args.push_back(other);
    args.push_back(elements[i]);
    if (pairs && command != "ZADD") args.push_back(other);
  }
  return args;
}

TEST_F(RdbExchange, OfStrings) {
  for (const char* compression : {"yes", "no"}) {
    set("rdbcompression", compression);
    Words strings = elements();
    strings.push_back(std::string(1'000'000, 'x'));
    for (const std::string& word : many(200)) strings.push_back(fmt::format("{0}{0}{0}", word));
    for (const std::string& string : strings) {
      ask({"SET", "k", string});
      const std::optional<rdb::Value> dumped = rdb::decode(ask({"DUMP", "k"}).text);
      ASSERT_TRUE(dumped == rdb::Value(string)) << string;
      restore("copy", through_store(ask({"DUMP", "k"}).text));
      ASSERT_EQ(ask({"GET", "copy"}).text, string);
    }
  }
}

TEST_F(RdbExchange, OfCollections) {
  const std::pair<std::string, bool> adds[] = {
      {"RPUSH", false}, {"SADD", false}, {"HSET", true}, {"ZADD", true}};
  for (const char* compact : {"128", "0", "100000"}) {
    for (const char* type : {"hash", "zset"}) {
      set(std::string(type) + "-max-listpack-entries", compact);
      set(std::string(type) + "-max-listpack-value", compact);
    }
    set("list-max-listpack-size", compact == std::string("0") ? "1" : "-5");
    for (const auto& [command, pairs] : adds) {
      for (const size_t count : {1, 2, 127, 128, 129, 5000}) {
        ask({"DEL", "k"});
        ask(call(command, "k", many(count), pairs));
        exchange("k", command + " " + std::to_string(count));
      }
      ask({"DEL", "k"});
      ask(call(command, "k", elements(), pairs));
      exchange("k", command + " elements");
    }
  }
  EXPECT_TRUE(std::ranges::includes(
      encodings_, std::set<std::string>{"hashtable", "listpack", "quicklist", "skiplist"}));
}

TEST_F(RdbExchange, OfIntegerSets) {
  for (const char* largest : {"3", "-32769", "70000", "-9223372036854775808"}) {
    ask({"DEL", "k"});
    ask({"SADD", "k", "1", "-2", largest});
    exchange("k", largest);
  }
}

TEST_F(RdbExchange, OfScores) {
  ask({"ZADD",   "k",   "-inf", "a",     "inf",
       "b",      "0.1", "c",    "1e300", "d",
       "5e-324", "e",   "-0",   "f",     "9007199254740993",
       "g",      "3",   "h",    "3",     "H"});
  exchange("k", "scores");
  set("zset-max-listpack-entries", "0");
  ask({"ZADD", "k", "4", "i"});
  exchange("k", "scores");
}

// The size of an entry is stored with it, and the size of that size has limits of its own.
TEST_F(RdbExchange, OfElementsOfEveryLengthNearALimit) {
  set("list-max-listpack-size", "-5");
  for (const size_t limit :
       {size_t{64}, size_t{128}, size_t{4096}, size_t{16'384}, size_t{2'097'152}}) {
    for (size_t length = limit - 12; length <= limit + 2; ++length) {
      const rdb::Value list = rdb::List{{"a", std::string(length, 'x'), "b"}};
      restore("copy", rdb::encode(list));
      ASSERT_TRUE(content("copy") == list) << length;
      ASSERT_TRUE(rdb::decode(ask({"DUMP", "copy"}).text) == list) << length;
    }
  }
}

TEST_F(RdbExchange, OfStreams) {
  set("stream-node-max-entries", "7");
  std::mt19937 random(1);
  for (int i = 1; i <= 300; ++i) {
    Words add = {"XADD", "k", std::to_string(i / 3 + 5) + "-" + std::to_string(10 + i)};
    for (uint32_t field = 0; field <= random() % 3; ++field) {
      add.push_back("f" + std::to_string(field));
      add.push_back(std::string(random() % 90, 'v') + std::to_string(random()));
    }
    ask(add);
  }
  for (int i = 30; i < 60; i += 4) {
    ask({"XDEL", "k", std::to_string(i / 3 + 5) + "-" + std::to_string(10 + i)});
  }
  ask({"XGROUP", "CREATE", "k", "g", "0"});
  ask({"XGROUP", "CREATE", "k", "h", "50-3"});
  ask({"XGROUP", "CREATE", "k", "unused", "$"});
  ask({"XREADGROUP", "GROUP", "g", "bob", "COUNT", "20", "STREAMS", "k", ">"});
  ask({"XREADGROUP", "GROUP", "g", "alice", "COUNT", "30", "STREAMS", "k", ">"});
  ask({"XREADGROUP", "GROUP", "h", "alice", "COUNT", "3", "STREAMS", "k", ">"});
  ask({"XGROUP", "CREATECONSUMER", "k", "h", "idle"});
  ask({"XCLAIM", "k", "g", "carol", "0", "8-19", "8-20"});
  std::optional<rdb::Value> dumped = rdb::decode(ask({"DUMP", "k"}).text);
  ASSERT_TRUE(dumped.has_value());
  // Redis 7.2 added the time when a consumer was active, and our DUMP leaves it out.
  for (rdb::Group& group : std::get<rdb::Stream>(*dumped).groups) {
    for (rdb::Consumer& consumer : group.consumers) consumer.active_ms = consumer.seen_ms;
  }
  restore("copy", through_store(ask({"DUMP", "k"}).text));
  EXPECT_TRUE(rdb::decode(ask({"DUMP", "copy"}).text) == dumped);
  EXPECT_EQ(resp::to_string(ask({"XRANGE", "copy", "-", "+"})),
            resp::to_string(ask({"XRANGE", "k", "-", "+"})));

  const auto& stream = std::get<rdb::Stream>(*dumped);
  const resp::Value range = ask({"XRANGE", "k", "-", "+"});
  ASSERT_EQ(stream.entries.size(), range.elements.size());
  for (size_t i = 0; i < stream.entries.size(); ++i) {
    const rdb::StreamEntry& entry = stream.entries[i];
    const std::vector<resp::Value>& expected = range.elements[i].elements;
    EXPECT_EQ(std::to_string(entry.id.ms) + "-" + std::to_string(entry.id.seq), expected[0].text);
    ASSERT_EQ(2 * entry.fields.size(), expected[1].elements.size());
    EXPECT_EQ(entry.fields.back().second, expected[1].elements.back().text);
  }
  const auto info = [this](const std::string& key) {
    resp::Value all = ask({"XINFO", "STREAM", key, "FULL", "COUNT", "0"});
    // How the entries are packed may differ.
    for (size_t i = 0; i + 1 < all.elements.size(); i += 2) {
      if (all.elements[i].text.starts_with("radix-tree")) all.elements[i + 1] = {};
    }
    std::string text = resp::to_string(all);
    for (size_t at = 0; (at = text.find("\"active-time\", ", at)) != std::string::npos;) {
      text.erase(at, text.find(", \"", at) - at);
    }
    return text;
  };
  EXPECT_EQ(info("copy"), info("k"));
}

// The server must understand the payloads of rdb_payloads.cc as we do, or they prove nothing.
TEST_F(RdbExchange, OfKnownPayloads) {
  for (const KnownPayload& known : known_payloads()) {
    const std::string payload = sealed(known.body, known.version);
    const resp::Value reply = ask({"RESTORE", "k", "0", payload, "REPLACE"});
    if (reply.text == "ERR DUMP payload version or checksum are wrong") continue;  // too new
    ASSERT_EQ(reply.text, "OK") << known.name;
    const std::optional<rdb::Value> dumped = rdb::decode(ask({"DUMP", "k"}).text);
    ASSERT_TRUE(dumped.has_value()) << known.name;
    EXPECT_TRUE(in_order(*dumped) == in_order(known.value)) << known.name;
  }
}

}  // namespace
}  // namespace kvorum::command::testing

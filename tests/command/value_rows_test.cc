// COPY, RENAME, MOVE, DUMP, RESTORE and DEL for every type of value: what becomes of its rows.
#include <fmt/format.h>

#include "command_fixture.h"
#include "state/collection/stored.h"

namespace kvorum::command::testing {
namespace {

struct Type {
  std::string_view name;
  Words add;                // adds the element "%d" to the key "k"
  std::string_view change;  // of a few elements
  std::vector<std::string_view> reads;
};

const std::vector<Type>& types() {
  static const std::vector<Type> all = {
      {"hash", {"HSET", "k", "f%d", "v%d"}, "HDEL k f1 f2", {"HGETALL k", "HPTTL k FIELDS 1 f3"}},
      {"set", {"SADD", "k", "m%d"}, "SREM k m1 m2", {"SMEMBERS k"}},
      {"zset",
       {"ZADD", "k", "%d", "m%d"},
       "ZREM k m1 m2",
       {"ZRANGE k 0 -1 WITHSCORES", "ZRANK k m7", "ZRANGE k -3 -1"}},
      {"list", {"RPUSH", "k", "e%d"}, "LREM k 0 e1", {"LRANGE k 0 -1", "LINDEX k 7"}},
      {"stream",
       {"XADD", "k", "%d-1", "f", "v%d"},
       "XDEL k 1-1 2-1",
       {"XINFO STREAM k FULL COUNT 0", "XPENDING k g - + 1000"}},
  };
  return all;
}

class ValuesOfEveryType : public CommandTest {
 protected:
  std::string in(uint32_t database, std::string_view line) {
    return run.run(in_database(database, words(line)));
  }

  void fill(const Type& type, int elements) {
    for (int i = 1; i <= elements; ++i) {
      Words args = type.add;
      for (std::string& arg : args) {
        const size_t at = arg.find("%d");
        if (at != std::string::npos) arg.replace(at, 2, std::to_string(i));
      }
      run.run(args);
    }
    if (type.name == "hash") run("HPEXPIRE k 5000 FIELDS 1 f3");
    if (type.name != "stream") return;
    run("XGROUP CREATE k g 0");
    run("XREADGROUP GROUP g anna COUNT 2 STREAMS k >");
    run("XREADGROUP GROUP g bob COUNT 2 STREAMS k >");
    run("XACK k g 1-1 4-1");
  }

  std::vector<std::string> content(const Type& type, uint32_t database, std::string_view key) {
    std::vector<std::string> replies;
    for (const std::string_view read : type.reads) {
      std::string line(read);
      line.replace(line.find(" k") + 1, 1, key);
      replies.push_back(in(database, line));
    }
    return replies;
  }

  size_t element_rows() { return run.element_rows(); }
  uint64_t element_bytes() {
    uint64_t bytes = 0;
    run.for_each_element_row([&bytes](std::string_view row, std::string_view value) {
      bytes += row.size() + value.size();
      return true;
    });
    return bytes;
  }
  void remove_abandoned_rows() {
    for (int i = 0; i < 20; ++i) run.expire_due(1000);
  }
};
KVORUM_COMMAND_TESTS(ValuesOfEveryType);

// Small and large ones.
TEST_P(ValuesOfEveryType, AreCopiedWithinAndBetweenDatabases) {
  for (const Type& type : types()) {
    for (const int elements : {5, 400}) {
      SCOPED_TRACE(fmt::format("{} of {}", type.name, elements));
      run("FLUSHALL");
      fill(type, elements);
      const std::vector<std::string> before = content(type, 0, "k");
      EXPECT_EQ(run("COPY k copy"), "1");
      EXPECT_EQ(run("COPY k k DB 1"), "1");
      EXPECT_EQ(run("COPY k copy"), "0");
      EXPECT_EQ(run("COPY k copy REPLACE"), "1");
      EXPECT_EQ(content(type, 0, "copy"), before);
      EXPECT_EQ(content(type, 1, "k"), before);
      // They share nothing.
      run(type.change);
      EXPECT_NE(content(type, 0, "k"), before);
      EXPECT_EQ(run("DEL k"), "1");
      remove_abandoned_rows();
      EXPECT_EQ(content(type, 0, "copy"), before);
      EXPECT_EQ(content(type, 1, "k"), before);
      run("DEL copy");
      in(1, "DEL k");
      remove_abandoned_rows();
      EXPECT_LE(element_rows(), 1U) << "only that of the databases remains";
    }
  }
}

TEST_P(ValuesOfEveryType, KeepTheirRowsUnderAnotherName) {
  for (const Type& type : types()) {
    for (const int elements : {5, 400}) {
      SCOPED_TRACE(fmt::format("{} of {}", type.name, elements));
      run("FLUSHALL");
      fill(type, elements);
      const std::vector<std::string> before = content(type, 0, "k");
      run("COPY k target");
      EXPECT_EQ(run("RENAME k target"), "OK");
      remove_abandoned_rows();
      const size_t rows = element_rows();
      EXPECT_EQ(content(type, 0, "target"), before);
      EXPECT_EQ(run("MOVE target 2"), "1");
      EXPECT_EQ(in(2, "RENAMENX target k"), "1");
      EXPECT_EQ(content(type, 2, "k"), before);
      remove_abandoned_rows();
      EXPECT_LE(element_rows(), rows + 1);
      in(2, "DEL k");
      remove_abandoned_rows();
      EXPECT_LE(element_rows(), 1U);
    }
  }
}

TEST_P(ValuesOfEveryType, AreRestoredFromTheirDump) {
  for (const Type& type : types()) {
    for (const int elements : {5, 400}) {
      SCOPED_TRACE(fmt::format("{} of {}", type.name, elements));
      run("FLUSHALL");
      fill(type, elements);
      const std::vector<std::string> before = content(type, 0, "k");
      const std::string payload = run.dump("k");
      EXPECT_EQ(run.run({"RESTORE", "copy", "0", payload}), "OK");
      EXPECT_EQ(run.events(), Words{fmt::format("restore {} copy", run.modified("copy"))});
      EXPECT_EQ(run.run({"RESTORE", "copy", "0", payload, "REPLACE"}), "OK");
      EXPECT_EQ(content(type, 0, "copy"), before);
      run("DEL k");
      remove_abandoned_rows();
      EXPECT_EQ(content(type, 0, "copy"), before);
      // It can be changed like any other value.
      EXPECT_EQ(run("RENAME copy k"), "OK");
      run(type.change);
      EXPECT_NE(content(type, 0, "k"), before);
      run("DEL k");
      remove_abandoned_rows();
      EXPECT_LE(element_rows(), 1U);
    }
  }
}

// MEMORY USAGE reads only a few elements, but must not be far from the truth.
TEST_P(ValuesOfEveryType, HaveAKnownSize) {
  for (const Type& type : types()) {
    SCOPED_TRACE(type.name);
    run("FLUSHALL");
    fill(type, 3000);
    const uint64_t bytes = std::stoull(run("MEMORY USAGE k SAMPLES 0"));
    ASSERT_GT(bytes, 10'000U);
    for (const std::string_view options : {"", " SAMPLES 20", " SAMPLES 1"}) {
      const uint64_t usage = std::stoull(run("MEMORY USAGE k" + std::string(options)));
      EXPECT_GT(usage, bytes / 2) << options;
      EXPECT_LT(usage, bytes * 2) << options;
    }
  }
}

// Scripts in old logs depend on it.
TEST_P(ValuesOfEveryType, HadTheSizeOfTheirRowsAtLevel11) {
  store_.set_feature_level(kCaches);
  for (const Type& type : types()) {
    SCOPED_TRACE(type.name);
    run("FLUSHALL");
    remove_abandoned_rows();
    fill(type, 3000);
    const uint64_t bytes = element_bytes();
    ASSERT_GT(bytes, 10'000U);
    for (const std::string_view options : {"", " SAMPLES 20", " SAMPLES 1", " SAMPLES 0"}) {
      const uint64_t usage = std::stoull(run("MEMORY USAGE k" + std::string(options)));
      EXPECT_GT(usage, bytes * 3 / 4) << options;
      EXPECT_LT(usage, bytes * 2) << options;
    }
  }
}

TEST_P(ValuesOfEveryType, AreNotCopiedIfThatTakesTooLong) {
  run.limits.value_bytes_max = 8 << 20;
  const std::string large(7 << 20, 'x');
  for (int i = 0; i < 5; ++i) run.run({"HSET", "k", std::to_string(i), large});
  const std::string refusal = run("COPY k copy");
  EXPECT_TRUE(refusal.starts_with("(error) ERR all other writes would wait too long")) << refusal;
  EXPECT_EQ(run("EXISTS copy"), "0");
  run("HDEL k 0");
  EXPECT_EQ(run("COPY k copy"), "1");
  EXPECT_EQ(run("HLEN copy"), "4");
}

}  // namespace
}  // namespace kvorum::command::testing

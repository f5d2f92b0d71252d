#include "command/keys/dump.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/feature_level.h"
#include "command_fixture.h"
#include "rdb/reader.h"
#include "tests/rdb/rdb_payloads.h"

namespace kvorum::command::testing {

using namespace std::string_literals;  // literals that contain zero bytes

class DumpAndRestore : public CommandTest {
 protected:
  std::string last_id() { return run.modified("copy").to_string(); }
};
KVORUM_COMMAND_TESTS(DumpAndRestore);

constexpr std::string_view kDamaged = "(error) ERR DUMP payload version or checksum are wrong";

TEST_P(DumpAndRestore, RoundTripsEveryByte) {
  std::string all;
  for (int c = 0; c < 256; ++c) all.push_back(static_cast<char>(c));
  for (const std::string& value :
       {std::string(), std::string("1"), all, std::string(100000, 'x')}) {
    run.run({"SET", "k", value});
    EXPECT_EQ(run.run({"RESTORE", "copy", "0", run.dump("k"), "REPLACE"}), "OK");
    EXPECT_EQ(run.raw({"GET", "copy"}), run.raw({"GET", "k"}));
  }
  EXPECT_EQ(run("DUMP none"), "(nil)");
}

TEST_P(DumpAndRestore, RefusesEveryDamagedByte) {
  run("SET k value");
  const std::string payload = run.dump("k");
  for (size_t i = 0; i < payload.size(); ++i) {
    std::string damaged = payload;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    EXPECT_EQ(run.run({"RESTORE", "r", "0", damaged}), kDamaged) << i;
    EXPECT_EQ(run.run({"RESTORE", "r", "0", payload.substr(0, i)}), kDamaged) << i;
  }
  EXPECT_EQ(run.run({"RESTORE", "r", "0", payload + "x"}), kDamaged);
  EXPECT_EQ(run("EXISTS r"), "0");
}

TEST_P(DumpAndRestore, ObeysItsOptions) {
  run("SET k v");
  const std::string payload = run.dump("k");
  const auto restore = [&](std::string_view ttl, std::string_view options) {
    Words args = {"RESTORE", "r", std::string(ttl), payload};
    for (std::string& word : words(options)) args.push_back(std::move(word));
    return run.run(args);
  };
  EXPECT_EQ(restore("1500", ""), "OK");
  EXPECT_EQ(run.events(), std::vector<std::string>({"restore 2-0 r=v"}));
  EXPECT_EQ(run("PTTL r"), "1500");
  EXPECT_EQ(restore("0", ""), "(error) BUSYKEY Target key name already exists.");
  EXPECT_EQ(restore("x", ""), "(error) BUSYKEY Target key name already exists.");
  EXPECT_EQ(restore("0", "REPLACE"), "OK");
  EXPECT_EQ(run("PTTL r"), "-1");
  EXPECT_EQ(restore("1700000000900", "replace absttl"), "OK");
  EXPECT_EQ(run("PTTL r"), "900");
  EXPECT_EQ(restore("-1", "REPLACE"), "(error) ERR Invalid TTL value, must be >= 0");
  EXPECT_EQ(restore("9223372036854775807", "REPLACE"),
            "(error) ERR Invalid TTL value, must be >= 0");
  EXPECT_EQ(restore("x", "REPLACE"), "(error) ERR value is not an integer or out of range");
  EXPECT_EQ(restore("0", "REPLACE IDLETIME 5"), "OK");
  EXPECT_EQ(restore("0", "REPLACE FREQ 255"), "OK");
  EXPECT_EQ(restore("0", "REPLACE IDLETIME -1"),
            "(error) ERR Invalid IDLETIME value, must be >= 0");
  EXPECT_EQ(restore("0", "REPLACE FREQ 256"),
            "(error) ERR Invalid FREQ value, must be >= 0 and <= 255");
  EXPECT_EQ(restore("0", "REPLACE FREQ 1 IDLETIME 1"), "(error) ERR syntax error");
  EXPECT_EQ(restore("0", "REPLACE IDLETIME"), "(error) ERR syntax error");
  EXPECT_EQ(restore("0", "FOO"), "(error) ERR syntax error");
  EXPECT_EQ(restore("1", "REPLACE ABSTTL"), "OK");
  ASSERT_EQ(run.event_batch().size(), 1U);
  EXPECT_EQ(run.event_batch()[0].kind->name, "del");
  EXPECT_EQ(run("EXISTS r"), "0");
  EXPECT_EQ(restore("1", "ABSTTL"), "OK");
  EXPECT_EQ(run.event_batch().size(), 0U);
}

TEST_P(DumpAndRestore, TheLongestValueRoundTrips) {
  run.limits.value_bytes_max = 1000;
  run.run({"SET", "k", std::string(1000, 'x')});
  const std::string payload = run.dump("k");
  EXPECT_EQ(run.run({"RESTORE", "r", "0", payload}), "OK");
  run.limits.value_bytes_max = 999;
  EXPECT_EQ(run.run({"RESTORE", "r", "0", payload, "REPLACE"}),
            "(error) ERR string exceeds maximum allowed size (proto-max-bulk-len)");
}

// The maximum size of a value applies to each element.
TEST_P(DumpAndRestore, APayloadMayBeLongerThanItsElements) {
  run.limits.value_bytes_max = 1000;
  for (int i = 0; i < 100; ++i) run.run({"RPUSH", "k", std::string(1000, 'x')});
  EXPECT_EQ(run.run({"RESTORE", "r", "0", run.dump("k")}), "OK");
  EXPECT_EQ(run("LLEN r"), "100");
  run.limits.value_bytes_max = 999;
  EXPECT_EQ(run.run({"RESTORE", "r", "0", run.dump("k"), "REPLACE"}),
            "(error) ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  EXPECT_EQ(run("LLEN r"), "100");
}

TEST_P(DumpAndRestore, CreatesALimitedNumberOfRowsAtEarlyLevels) {
  store_.set_feature_level(kAnySize.previous());
  rdb::Set set;
  for (uint64_t i = 0; i <= 1 << 20; ++i) set.members.push_back(std::to_string(i));
  const std::string payload = rdb::encode(set);
  const std::string refusal = run.run({"RESTORE", "r", "0", payload});
  EXPECT_TRUE(refusal.starts_with("(error) ERR the value has too many elements")) << refusal;
  EXPECT_EQ(run("EXISTS r"), "0");
}

// Whoever sends these payloads can compute their checksum.
TEST_P(DumpAndRestore, ChangesNothingForAHostilePayload) {
  run("SADD r before");
  run("SET other x");
  const std::string before = run.contents();
  const std::string nan = "\0\0\0\0\0\0\xf8\x7f"s;
  const std::pair<std::string_view, std::string> bodies[] = {
      {"a member twice", "\x02\x02\x01x\x01x"s},
      {"no members", "\x02\0"s},
      {"2^60 members", "\x02\x81\x10\0\0\0\0\0\0\0\x01x"s},
      {"2^60 elements", "\x01\x81\x10\0\0\0\0\0\0\0\x01x"s},
      {"an element of 2^60 bytes", "\x01\x01\x81\x10\0\0\0\0\0\0\0x"s},
      {"2^60 bytes after decompression", "\x01\x01\xc3\x01\x81\x10\0\0\0\0\0\0\0x"s},
      {"a truncated list", "\x01\x02\x01x"s},
      {"a score that is no number", "\x05\x01\x01x"s + nan},
      {"a member with two scores", "\x05\x02\x01x"s + std::string(8, '\0') + "\x01x"s + nan},
      {"2^60 nodes of a stream", "\x13\x81\x10\0\0\0\0\0\0\0"s},
      {"an unknown type", "\x7f\x01\x01x"s},
  };
  for (const auto& [name, body] : bodies) {
    EXPECT_EQ(run.run({"RESTORE", "r", "0", sealed(body), "REPLACE"}),
              "(error) ERR Bad data format")
        << name;
    EXPECT_EQ(run.contents(), before) << name;
  }
}

TEST_P(DumpAndRestore, ReadsStringsThatEarlierVersionsDumped) {
  std::string payload = "\0value\1"s;
  ByteWriter(payload).u32_le(crc32c(payload));
  EXPECT_EQ(run.run({"RESTORE", "r", "0", payload}), "OK");
  EXPECT_EQ(run("GET r"), "\"value\"");
}

TEST_P(DumpAndRestore, WritesWhatEarlierVersionsReadUntilTheLevelIsRaised) {
  run("SET k value");
  const std::string payload = run.dump("k");
  store_.set_feature_level(kDataTypes.previous());
  CommandRunner below(store_.get());
  const std::string old = below.dump("k");
  EXPECT_EQ(old.substr(0, 7), "\0value\1"s);
  EXPECT_EQ(below.run({"RESTORE", "copy", "0", old}), "OK");
  EXPECT_EQ(below("GET copy"), "\"value\"");
  EXPECT_EQ(below.run({"RESTORE", "copy", "0", payload, "REPLACE"}), kDamaged);
}

// Otherwise a few bytes of input could keep all other writes waiting.
TEST_P(DumpAndRestore, DeclaresValuesThatAreMuchLargerThanTheirPayload) {
  std::string compressed = "\0x"s;
  for (int i = 0; i < 2000; ++i) compressed += "\xe0\xff\0"s;  // 264 times the last byte
  std::string body = "\0\xc3"s;
  rdb::write_length(compressed.size(), body);
  rdb::write_length(1 + 2000 * 264, body);
  const std::string payload = sealed(body + compressed);
  const auto handled = restored_value(std::vector<std::string_view>{"RESTORE", "r", "0", payload});
  ASSERT_TRUE(handled.has_value());
  EXPECT_EQ(handled->bytes_min, 1 + 2000 * 264);
  const std::string same_size = rdb::encode(std::string(10'000, 'x'));
  EXPECT_FALSE(restored_value(std::vector<std::string_view>{"RESTORE", "r", "0", same_size}));
}

TEST_P(DumpAndRestore, ReadsPayloadsOfRedis) {
  EXPECT_EQ(run.run({"RESTORE", "r", "0", sealed("\0\xc1\x39\x30"s)}), "OK");
  EXPECT_EQ(run("GET r"), "\"12345\"");
  EXPECT_EQ(run.run({"RESTORE", "r", "0", sealed("\x04\x01\x01x\x01y"), "REPLACE"}), "OK");
  EXPECT_EQ(run("HGETALL r"), "[\"x\", \"y\"]");
  EXPECT_EQ(run.run({"RESTORE", "r", "0", sealed("\x04\x02\x01x\x01y"), "REPLACE"}),
            "(error) ERR Bad data format");
  EXPECT_EQ(run("HLEN r"), "1");
}

TEST_P(DumpAndRestore, NothingIsLeftOfAHashWhoseFieldsAreDue) {
  run("HSET h a 1");
  run("HPEXPIRE h 10 FIELDS 1 a");
  run.now += 10;
  EXPECT_EQ(run("DUMP h"), "(nil)");
}

// Small and large ones, with and without deadlines.
TEST_P(DumpAndRestore, RoundTripsHashes) {
  for (const int fields : {1, 100, 1000}) {
    for (int i = 0; i < fields; ++i) {
      run.run({"HSET", "h", "field" + std::to_string(i), "value" + std::to_string(i)});
    }
    for (const std::string_view expiry :
         {"HPEXPIRE h 5000 FIELDS 1 none", "HPEXPIRE h 5000 FIELDS 1 field0"}) {
      run(expiry);
      EXPECT_EQ(run.run({"RESTORE", "copy", "0", run.dump("h"), "REPLACE"}), "OK");
      EXPECT_EQ(run.events(), std::vector<std::string>({"restore " + last_id() + " copy"}));
      EXPECT_EQ(run("HLEN copy"), std::to_string(fields));
      for (int i = 0; i < fields; ++i) {
        const std::string field = "field" + std::to_string(i);
        ASSERT_EQ(run("HGET copy " + field), "\"value" + std::to_string(i) + "\"");
      }
      EXPECT_EQ(run("HPTTL copy FIELDS 1 field0"), run("HPTTL h FIELDS 1 field0"));
    }
  }
  run.now += 5000;
  for (int i = 0; i < 5; ++i) run.expire_due(1000);  // also removes the replaced copies
  EXPECT_EQ(run("HLEN copy"), "999");
  EXPECT_EQ(run("HLEN h"), "999");
}

}  // namespace kvorum::command::testing

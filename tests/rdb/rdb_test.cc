// The codec of Redis' DUMP payloads, without a redis-server. See also rdb_redis_test.cc.
#include <gtest/gtest.h>

#include <limits>

#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "rdb/listpack.h"
#include "rdb/lzf.h"
#include "rdb_payloads.h"

namespace kvorum::command::testing {
namespace {

using namespace std::string_literals;

TEST(Rdb, ReadsEveryKnownEncoding) {
  for (const KnownPayload& known : known_payloads()) {
    const std::optional<rdb::Value> value = rdb::decode(sealed(known.body, known.version));
    ASSERT_TRUE(value.has_value()) << known.name;
    EXPECT_TRUE(*value == known.value) << known.name;
  }
}

TEST(Rdb, ReadsWhatItWrites) {
  for (const KnownPayload& known : known_payloads()) {
    if (known.name == "stream 3") continue;  // the time when a consumer was active is lost
    const std::optional<rdb::Value> value = rdb::decode(rdb::encode(known.value));
    ASSERT_TRUE(value.has_value()) << known.name;
    EXPECT_TRUE(*value == known.value) << known.name;
  }
}

TEST(Rdb, ComputesTheChecksumOfRedis) {
  EXPECT_EQ(rdb::crc64("123456789"), 0xe9c6d914c4b8d9ca);
  EXPECT_EQ(rdb::crc64(""), 0);
}

TEST(Rdb, ComputesTheSameChecksumAtOnceAndByteByByte) {
  std::string bytes;
  uint64_t crc = 7;
  for (unsigned i = 0; i < 300; ++i) {
    bytes.push_back(static_cast<char>(i * i * 31 + i));
    crc = rdb::crc64(bytes.substr(i), crc);
    ASSERT_EQ(rdb::crc64(bytes, 7), crc) << bytes.size();
  }
}

TEST(Rdb, RefusesDamagedPayloadsAndNewerVersions) {
  const std::string payload = rdb::encode("value");
  EXPECT_TRUE(rdb::is_intact(payload));
  for (size_t i = 0; i < payload.size(); ++i) {
    std::string damaged = payload;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    EXPECT_FALSE(rdb::is_intact(damaged)) << i;
    EXPECT_FALSE(rdb::is_intact(payload.substr(0, i))) << i;
  }
  const std::string body = "\0\x01x"s;
  EXPECT_TRUE(rdb::is_intact(sealed(body, 12)));
  EXPECT_FALSE(rdb::is_intact(sealed(body, 13), rdb::versions_at(kRedis8.previous())));
  EXPECT_FALSE(rdb::is_intact(sealed(body, 80), rdb::versions_at(kRedis8.previous())));
  EXPECT_TRUE(rdb::is_intact(sealed(body, 14)));
  EXPECT_FALSE(rdb::is_intact(sealed(body, 15)));
  EXPECT_TRUE(rdb::is_intact(sealed(body, 80)));
}

// A shorter value may still be valid: a ziplist, for example, ends with its last byte.
TEST(Rdb, RefusesValuesThatEndEarlyOrLate) {
  for (const KnownPayload& known : known_payloads()) {
    for (size_t i = 0; i < known.body.size(); ++i) {
      EXPECT_FALSE(rdb::decode(sealed(known.body.substr(0, i)))) << known.name << " " << i;
    }
    EXPECT_FALSE(rdb::decode(sealed(known.body + "x"))) << known.name;
  }
}

// Whatever is read must be consistent, so it can be written and read again.
TEST(Rdb, SurvivesEveryChangedByte) {
  for (const KnownPayload& known : known_payloads()) {
    for (size_t i = 0; i < known.body.size(); ++i) {
      for (const int change : {1, 2, 0x40, 0x80, 0xff}) {
        std::string body = known.body;
        body[i] = static_cast<char>(body[i] ^ change);
        const std::optional<rdb::Value> value = rdb::decode(sealed(body));
        EXPECT_TRUE(!value || rdb::decode(rdb::encode(*value))) << known.name << " " << i;
      }
    }
  }
}

TEST(Rdb, RefusesInconsistentValues) {
  struct Case {
    std::string_view what;
    std::string body;
  };
  const Case cases[] = {
      {"a type that does not exist", "\x08\x01x"},
      {"a module", "\x07\x01x"},
      {"an empty list", "\x01\0"s},
      {"an empty set", "\x02\0"s},
      {"an empty hash", "\x04\0"s},
      {"an empty sorted set", "\x05\0"s},
      {"more elements than bytes", "\x01\x81\xff\xff\xff\xff\xff\xff\xff\xff"},
      {"a member twice", "\x02\x02\x01x\x01x"},
      {"a field twice", "\x04\x02\x01x\x01y\x01x\x01z"},
      {"a scored member twice", "\x03\x02\x01x\x01\x31\x01x\x01\x32"},
      {"a score that is no number", "\x03\x01\x01x\xfd"},
      {"a score with a space", "\x03\x01\x01x\x02 1"},
      {"an unsorted intset", "\x0b\x0c\x02\0\0\0\x02\0\0\0\x07\0\x06\0"s},
      {"an intset of three bytes", "\x0b\x0b\x03\0\0\0\x01\0\0\0\x07\0\0"s},
  };
  for (const Case& each : cases) EXPECT_FALSE(rdb::decode(sealed(each.body))) << each.what;
}

TEST(Rdb, LimitsTheMemoryOfCompressedStrings) {
  EXPECT_FALSE(rdb::lzf_decompress("\x01xy", 3));
  EXPECT_FALSE(rdb::lzf_decompress("\x01xy", 1));
  EXPECT_FALSE(rdb::lzf_decompress("\x01xy", std::numeric_limits<size_t>::max()));
  EXPECT_FALSE(rdb::lzf_decompress("\x01xy\x20\x02", 5)) << "begins before the output";
  EXPECT_EQ(rdb::lzf_decompress("\x01xy\x20\x01", 5), "xyxyx");
  EXPECT_FALSE(rdb::decode(sealed("\0\xc3\x03\x81\0\0\0\xff\xff\xff\xff\xff\x01xy"s)));
}

// Entries that share the names of their node need little space in the payload.
TEST(Rdb, LimitsTheMemoryOfSharedFieldNames) {
  const auto stream_of = [](int64_t entries, size_t name_bytes) {
    rdb::ListpackWriter node;
    for (const int64_t number : {entries, int64_t{0}, int64_t{1}}) node.add(number);
    node.add(std::string(name_bytes, 'n'));
    node.add(0);
    for (int64_t i = 1; i <= entries; ++i) {
      for (const int64_t number : {int64_t{2}, int64_t{0}, i, i, int64_t{4}}) node.add(number);
    }
    std::string body = "\x0f\x01\x10" + std::string(16, '\0');
    node.finish(body);
    rdb::write_length(static_cast<uint64_t>(entries), body);
    body += "\0"s;
    rdb::write_length(static_cast<uint64_t>(entries), body);
    return sealed(body + "\0"s);
  };
  EXPECT_TRUE(rdb::decode(stream_of(10'000, 100)));
  EXPECT_FALSE(rdb::decode(stream_of(10'000, 60'000)));
}

}  // namespace
}  // namespace kvorum::command::testing

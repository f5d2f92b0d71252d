#include "resp/reply_writer.h"

#include <gtest/gtest.h>

#include <cmath>
#include <cstdlib>
#include <functional>
#include <limits>
#include <random>
#include <string>
#include <vector>

#include "resp/growing_array.h"

namespace kvorum::resp {
namespace {

using std::string_literals::operator""s;

std::string written(Protocol protocol, const std::function<void(ReplyWriter&)>& write) {
  // The buffer is not empty, because a writer must only append.
  std::string out = "~";
  ReplyWriter writer(out, protocol);
  write(writer);
  EXPECT_EQ(out[0], '~');
  return out.substr(1);
}

TEST(ReplyWriter, LeavesOutStringsThatMakeTheBufferTooLong) {
  std::string out = "1234";
  ReplyWriter writer(out, Protocol::kResp2, 10);
  writer.bulk("1234567");
  writer.raw(":1234567\r\n");
  EXPECT_EQ(out, "1234");
  EXPECT_TRUE(writer.incomplete());
  ReplyWriter next(out, Protocol::kResp2, 10);
  next.bulk("123456");
  EXPECT_EQ(out, "1234$6\r\n123456\r\n");
  EXPECT_FALSE(next.incomplete());
}

TEST(ReplyWriter, StopsGrowingOnceItIsIncomplete) {
  std::string out;
  ReplyWriter writer(out, Protocol::kResp3, 100);
  writer.verbatim("txt", std::string(200, 'x'));
  EXPECT_TRUE(out.empty() && writer.incomplete());
  for (int i = 0; i < 100; ++i) {
    writer.array(7);
    writer.simple("text");
    writer.integer(i);
    writer.real(0.5);
    writer.boolean(true);
    writer.big_number("1");
    writer.null();
    writer.null_array();
  }
  EXPECT_LT(out.size(), 110U);
  EXPECT_EQ(writer.room(), 0U);
}

TEST(ReplyWriter, TakesLittleMoreMemoryThanItsLimit) {
  constexpr size_t kLimit = 16 << 20;
  std::string out;
  ReplyWriter writer(out, Protocol::kResp2, kLimit);
  const std::string text(15'000, 'x');
  while (!writer.incomplete()) writer.bulk(text);
  EXPECT_GT(out.size(), kLimit - text.size());
  EXPECT_LT(out.capacity(), kLimit + kLimit / 8);
}

TEST(ReplyWriter, TakesLittleMoreMemoryThanExpectedButAcceptsMore) {
  constexpr size_t kExpected = 16 << 20;
  std::string out;
  ReplyWriter writer(out, Protocol::kResp2);
  writer.expect_at_most(kExpected);
  const std::string text(15'000, 'x');
  while (out.size() < kExpected) writer.bulk(text);
  EXPECT_LT(out.capacity(), kExpected + kExpected / 8);
  while (out.size() < 3 * kExpected) writer.bulk(text);
  EXPECT_FALSE(writer.incomplete());
}

TEST(GrowingArray, PutsEachHeaderBeforeItsElements) {
  std::string out = "+earlier\r\n";
  ReplyWriter writer(out, Protocol::kResp3);
  GrowingArray outer(writer);
  outer.add().bulk("key");
  GrowingArray inner(writer);
  for (int i = 0; i < 2; ++i) inner.add().integer(i);
  inner.finish();
  outer.finish_map();
  EXPECT_EQ(out, "+earlier\r\n%1\r\n$3\r\nkey\r\n*2\r\n:0\r\n:1\r\n");
}

// Scripts stop at this limit, so it is part of the log's format.
TEST(GrowingArray, IsIncompleteIfItsLastByteDoesNotFit) {
  const std::string whole = "*1\r\n$3\r\nabc\r\n";
  for (size_t limit = 0; limit <= whole.size(); ++limit) {
    std::string out;
    ReplyWriter writer(out, Protocol::kResp2, limit);
    GrowingArray array(writer);
    array.add().bulk("abc");
    array.finish();
    EXPECT_EQ(writer.incomplete(), limit < whole.size()) << limit;
  }
}

TEST(ReplyWriter, WritesEachTypeInBothProtocols) {
  struct Case {
    std::function<void(ReplyWriter&)> write;
    std::string resp2;
    std::string resp3;
  };
  const std::vector<Case> cases = {
      {[](auto& w) { w.ok(); }, "+OK\r\n", "+OK\r\n"},
      {[](auto& w) { w.simple("QUEUED"); }, "+QUEUED\r\n", "+QUEUED\r\n"},
      {[](auto& w) { w.error("ERR no"); }, "-ERR no\r\n", "-ERR no\r\n"},
      {[](auto& w) { w.integer(-7); }, ":-7\r\n", ":-7\r\n"},
      {[](auto& w) { w.bulk("a\r\n\0b"s); }, "$5\r\na\r\n\0b\r\n"s, "$5\r\na\r\n\0b\r\n"s},
      {[](auto& w) { w.bulk(""); }, "$0\r\n\r\n", "$0\r\n\r\n"},
      {[](auto& w) { w.bulk({}); }, "$0\r\n\r\n", "$0\r\n\r\n"},
      {[](auto& w) { w.null(); }, "$-1\r\n", "_\r\n"},
      {[](auto& w) { w.null_array(); }, "*-1\r\n", "_\r\n"},
      {[](auto& w) { w.array(3); }, "*3\r\n", "*3\r\n"},
      {[](auto& w) { w.map(3); }, "*6\r\n", "%3\r\n"},
      {[](auto& w) { w.set(3); }, "*3\r\n", "~3\r\n"},
      {[](auto& w) { w.push(3); }, "*3\r\n", ">3\r\n"},
      {[](auto& w) { w.real(1.5); }, "$3\r\n1.5\r\n", ",1.5\r\n"},
      {[](auto& w) { w.boolean(true); }, ":1\r\n", "#t\r\n"},
      {[](auto& w) { w.boolean(false); }, ":0\r\n", "#f\r\n"},
      {[](auto& w) { w.big_number("-12345678901234567890"); }, "$21\r\n-12345678901234567890\r\n",
       "(-12345678901234567890\r\n"},
      {[](auto& w) { w.verbatim("txt", "a b"); }, "$3\r\na b\r\n", "=7\r\ntxt:a b\r\n"},
      {[](auto& w) { w.raw("+a\r\n:1\r\n"); }, "+a\r\n:1\r\n", "+a\r\n:1\r\n"},
  };
  for (const Case& c : cases) {
    EXPECT_EQ(written(Protocol::kResp2, c.write), c.resp2);
    EXPECT_EQ(written(Protocol::kResp3, c.write), c.resp3);
  }
}

TEST(ReplyWriter, WritesIntegersOfEveryLength) {
  std::vector<int64_t> values = {0, std::numeric_limits<int64_t>::max(),
                                 std::numeric_limits<int64_t>::min()};
  int64_t power = 1;
  for (int digits = 1; digits <= 18; ++digits) {
    power *= 10;
    for (const int64_t value : {power - 1, power, power + 1, power / 2}) {
      values.push_back(value);
      values.push_back(-value);
    }
  }
  for (const int64_t value : values) {
    EXPECT_EQ(written(Protocol::kResp2, [&](auto& w) { w.integer(value); }),
              ":" + std::to_string(value) + "\r\n");
  }
}

TEST(ReplyWriter, WritesBulksOfEverySize) {
  for (size_t size = 0; size < 1200; ++size) {
    const std::string bytes(size, static_cast<char>('a' + size % 26));
    ASSERT_EQ(written(Protocol::kResp2, [&](auto& w) { w.bulk(bytes); }),
              "$" + std::to_string(size) + "\r\n" + bytes + "\r\n");
  }
}

TEST(ReplyWriter, KeepsAnErrorOnOneLine) {
  EXPECT_EQ(written(Protocol::kResp2, [](auto& w) { w.error("ERR a\r\n+b\nc\r"); }),
            "-ERR a  +b c \r\n");
}

TEST(ReplyWriterDeathTest, ChecksThatASimpleStringIsOneLine) {
  EXPECT_DEATH(written(Protocol::kResp2, [](auto& w) { w.simple("a\r\n+b"); }), "has_line_break");
}

std::string real(double value) {
  std::string text = written(Protocol::kResp3, [&](auto& w) { w.real(value); });
  EXPECT_EQ(text.front(), ',');
  EXPECT_TRUE(text.ends_with("\r\n"));
  return text.substr(1, text.size() - 3);
}

TEST(ReplyWriter, CountsStringsTowardsItsLimitWithoutCopyingThem) {
  std::string out;
  ReplyWriter writer(out, Protocol::kResp2, 250);
  writer.count_strings();
  for (int i = 0; i < 2; ++i) writer.bulk(std::string(100, 'x'));
  EXPECT_TRUE(out.empty() && !writer.incomplete());
  EXPECT_NEAR(static_cast<double>(writer.counted_bytes()), 216, 10);
  writer.bulk(std::string(100, 'x'));
  EXPECT_TRUE(writer.incomplete());
}

TEST(ReplyWriter, WritesRealsShortAndReadable) {
  EXPECT_EQ(real(0), "0");
  EXPECT_EQ(real(-0.0), "-0");
  EXPECT_EQ(real(3), "3");
  EXPECT_EQ(real(100000), "100000");
  EXPECT_EQ(real(0.1), "0.1");
  EXPECT_EQ(real(0.0001), "0.0001");
  EXPECT_EQ(real(0.00001), "0.00001");
  EXPECT_EQ(real(1.5e-7), "1.5e-7");
  EXPECT_EQ(real(0.0012345678901), "0.0012345678901");
  EXPECT_EQ(real(0.00012345678901), "1.2345678901e-4");
  EXPECT_EQ(real(-1234567.5), "-1234567.5");
  EXPECT_EQ(real(9007199254740992), "9007199254740992");
  EXPECT_EQ(real(1e17), "100000000000000000");
  EXPECT_EQ(real(1e20), "1e+20");
  EXPECT_EQ(real(-1.2345678901234567e20), "-123456789012345670000");
  EXPECT_EQ(real(-2.2250738585072014e-308), "-2.2250738585072014e-308");
  EXPECT_EQ(real(std::numeric_limits<double>::infinity()), "inf");
  EXPECT_EQ(real(-std::numeric_limits<double>::infinity()), "-inf");
  EXPECT_EQ(real(std::nan("")), "nan");
  EXPECT_EQ(real(-std::nan("")), "nan");
}

TEST(ReplyWriter, WritesRealsThatReadBackTheSame) {
  std::mt19937_64 random(22);
  for (int i = 0; i < 20000; ++i) {
    const double value = i % 2 == 0
                             ? std::ldexp(static_cast<double>(static_cast<int64_t>(random())),
                                          static_cast<int>(random() % 140) - 70)
                             : std::ldexp(static_cast<double>(static_cast<int64_t>(random())),
                                          static_cast<int>(random() % 1900) - 1000);
    ASSERT_EQ(std::strtod(real(value).c_str(), nullptr), value);
  }
}

}  // namespace
}  // namespace kvorum::resp

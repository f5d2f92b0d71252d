#include <random>

#include "base/feature_level.h"
#include "command/handled_value.h"
#include "command/parse.h"
#include "command/types/bits.h"
#include "command_fixture.h"

namespace kvorum::command::testing {

class BitmapCommands : public CommandTest {};
KVORUM_COMMAND_TESTS(BitmapCommands);

constexpr std::string_view kBitOffsetError =
    "(error) ERR bit offset is not an integer or out of range";
constexpr std::string_view kBitError = "(error) ERR bit is not an integer or out of range";
constexpr std::string_view kSyntaxError = "(error) ERR syntax error";
constexpr std::string_view kIntegerError = "(error) ERR value is not an integer or out of range";

TEST(Bits, AreCountedAndFoundAsOneByOne) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; ++i) {
    std::string bytes(random() % 40, i % 2 == 0 ? '\0' : '\xff');
    for (uint64_t flips = random() % 4; flips > 0 && !bytes.empty(); --flips) {
      const uint64_t bit = random() % (bytes.size() * 8);
      set_bit(bytes[bit / 8], bit, !bit_in(bytes[bit / 8], bit));
    }
    BitRange range{random() % (bytes.size() * 8 + 1), random() % (bytes.size() * 8 + 1)};
    if (range.begin > range.end) std::swap(range.begin, range.end);
    uint64_t ones = 0;
    std::optional<uint64_t> first[2];
    for (uint64_t at = range.begin; at < range.end; ++at) {
      const bool on = bit_in(bytes[at / 8], at);
      ones += uint64_t{on};
      if (!first[on]) first[on] = at;
    }
    ASSERT_EQ(count_ones(bytes, range), ones);
    ASSERT_EQ(find_bit(bytes, range, false), first[0]);
    ASSERT_EQ(find_bit(bytes, range, true), first[1]);
  }
}

TEST(Bits, AreCountedInRunsOfAnyLength) {
  std::mt19937_64 random(1);
  std::string bytes(600, '\xff');
  for (int i = 0; i < 900; ++i) bytes.push_back(static_cast<char>(random()));
  uint64_t ones = 0;
  for (uint64_t end = 3; end < 8 * bytes.size(); ++end) {
    ASSERT_EQ(count_ones(bytes, {3, end}), ones) << end;
    ones += bit_in(bytes[end / 8], end) ? 1 : 0;
  }
}

TEST_P(BitmapCommands, SetBitGrowsTheString) {
  expect_replies(run, {{"SETBIT k 7 1", "0"},
                       {"SETBIT k 7 1", "1"},
                       {"SETBIT k 7 0", "1"},
                       {"SETBIT k 1 1", "0"},
                       {"GET k", "\"@\""},
                       {"EXPIRE k 10", "1"},
                       {"SETBIT k 16 0", "0"},
                       {"TTL k", "10"},
                       {"GETBIT k 1", "1"},
                       {"GETBIT k 16", "0"},
                       {"GETBIT k 4294967295", "0"},
                       {"GETBIT none 1", "0"}});
  EXPECT_EQ(run.raw({"GET", "k"}), std::string("$3\r\n@\0\0\r\n", 9));
}

TEST_P(BitmapCommands, RefuseBadOffsetsAndBits) {
  for (const char* offset : {"-1", "x", "01", "4294967296", "9223372036854775808"}) {
    EXPECT_EQ(run.run({"SETBIT", "k", offset, "1"}), kBitOffsetError) << offset;
    EXPECT_EQ(run.run({"GETBIT", "k", offset}), kBitOffsetError) << offset;
  }
  for (const char* bit : {"2", "-1", "x", ""}) {
    EXPECT_EQ(run.run({"SETBIT", "k", "1", bit}), kBitError) << bit;
  }
  EXPECT_EQ(run("EXISTS k"), "0");
}

TEST_P(BitmapCommands, GrowUpToTheLimitOfTheEntry) {
  run.limits.value_bytes_max = 10;
  expect_replies(run, {{"SETBIT k 79 1", "0"},
                       {"SETBIT k 80 1", kBitOffsetError},
                       {"BITFIELD k SET u8 72 1", "[1]"},
                       {"BITFIELD k SET u8 73 1", kBitOffsetError},
                       {"BITFIELD k GET u8 73", "[2]"},
                       {"STRLEN k", "10"}});
}

TEST_P(BitmapCommands, BitCountAndBitPosTakeRanges) {
  expect_replies(run, {{"SET k foobar", "OK"},
                       {"BITCOUNT k", "26"},
                       {"BITCOUNT k 0 0", "4"},
                       {"BITCOUNT k 1 1 BYTE", "6"},
                       {"BITCOUNT k 5 30 BIT", "17"},
                       {"BITCOUNT k -2 -1", "7"},
                       {"BITCOUNT k 4 2", "0"},
                       {"BITCOUNT k 0", kSyntaxError},
                       {"BITCOUNT k 0 x", kIntegerError},
                       {"BITCOUNT k 0 1 BITS", kSyntaxError},
                       {"BITCOUNT none 0", "0"},
                       {"BITPOS k 1", "1"},
                       {"BITPOS k 0", "0"},
                       {"BITPOS k 1 2", "17"},
                       {"BITPOS k 1 3 17 BIT", "5"},
                       {"BITPOS k 1 9 -1", "-1"},
                       {"BITPOS k 2", "(error) ERR The bit argument must be 1 or 0."},
                       {"BITPOS k 1 0 1 BITS", kSyntaxError},
                       {"BITPOS none 1", "-1"},
                       {"BITPOS none 0 5", "0"}});
}

TEST_P(BitmapCommands, BitPosTakesWhatFollowsTheStringForZeros) {
  run.run({"SET", "k", "\xff\xff\xff"});
  expect_replies(run, {{"BITPOS k 0", "24"},
                       {"BITPOS k 0 1", "24"},
                       {"BITPOS k 0 3", "-1"},
                       {"BITPOS k 0 0 -1", "-1"},
                       {"BITPOS k 0 0 -1 BIT", "-1"}});
  run.run({"SET", "k", ""});
  EXPECT_EQ(run("BITPOS k 0"), "-1");
}

TEST_P(BitmapCommands, BitOpCombinesStringsOfAnyLength) {
  run.run({"SET", "a", "abcdefghijk"});
  run.run({"SET", "b", "ABC"});
  expect_replies(
      run, {{"BITOP OR d a b", "11"},
            {"GET d", "\"abcdefghijk\""},
            {"BITOP XOR d a b none", "11"},
            {"GETRANGE d 0 3", "\"   d\""},
            {"EXPIRE d 100", "1"},
            {"BITOP AND d b a", "11"},
            {"TTL d", "-1"},
            {"GETRANGE d 0 2", "\"ABC\""},
            {"BITCOUNT d 3 -1", "0"},
            {"BITOP NOT b b", "3"},
            {"BITOP NOT b b", "3"},
            {"GET b", "\"ABC\""},
            {"BITOP AND d none none", "0"},
            {"EXISTS d", "0"},
            {"BITOP NAND d a", kSyntaxError},
            {"BITOP NOT d a b", "(error) ERR BITOP NOT must be called with a single source key."}});
}

TEST_P(BitmapCommands, BitOpLimitsWhatItReads) {
  store_.set_feature_level(kAnySize.previous());
  run.run({"SET", "k", std::string(8 << 20, 'k')});
  Words line{"BITOP", "OR", "d"};
  line.insert(line.end(), 8, "k");
  EXPECT_EQ(run.run(line), "8388608");
  line.emplace_back("k");
  EXPECT_EQ(run.run(line),
            "(error) ERR the values at these keys have more than 67108864 bytes in total: name "
            "fewer keys at once");
}

// The server allows only few writes at once that handle large values.
TEST_P(BitmapCommands, TellHowMuchTheyHandle) {
  run.run({"SET", "a", std::string(1000, 'a')});
  run.run({"SET", "b", std::string(500, 'b')});
  const auto reader = store_.get().new_reader();
  Keyspace keys(reader->begin(), run.now, 0);
  const auto handled = [&](std::string_view line) {
    const Words list = words(line);
    const std::vector<std::string_view> args(list.begin(), list.end());
    return handled_bytes(std::get<Write>(test_table().find(args)->handler), keys, args);
  };
  EXPECT_EQ(handled("SETBIT a 1 1"), 1000U);
  EXPECT_EQ(handled("SETBIT a 79999 1"), 1000U);
  EXPECT_EQ(handled("BITFIELD a GET u8 0"), 0U);
  EXPECT_EQ(handled("BITFIELD none SET u8 7999 0"), 0U);
  EXPECT_EQ(handled("BITOP OR none a b none"), 1500U);
  EXPECT_EQ(handled("PFADD a 1"), 1000U);
  EXPECT_EQ(handled("PFMERGE a b b"), 2000U);
  reader->end();
}

TEST_P(BitmapCommands, BitFieldReadsAndWritesIntegers) {
  expect_replies(run, {{"BITFIELD k", "[]"},
                       {"BITFIELD k INCRBY i5 100 1 GET u4 0", "[1, 0]"},
                       {"BITFIELD k SET i8 #1 -3 GET u8 #1 GET i4 12", "[0, 253, -3]"},
                       {"BITFIELD_RO k GET i8 8 GET u63 4294967295", "[-3, 0]"},
                       {"BITFIELD k SET i64 64 -9223372036854775808", "[8388608]"},
                       {"BITFIELD k INCRBY i64 64 -1", "[9223372036854775807]"},
                       {"BITFIELD_RO k SET i8 8 1",
                        "(error) ERR BITFIELD_RO only supports the GET subcommand"},
                       {"BITFIELD k GET i8", kSyntaxError},
                       {"BITFIELD k SET i8 0 x", kIntegerError},
                       {"BITFIELD k GET i8 #", kBitOffsetError},
                       {"BITFIELD k OVERFLOW x", "(error) ERR Invalid OVERFLOW type specified"},
                       {"BITFIELD k GET u64 0",
                        "(error) ERR Invalid bitfield type. Use something like i16 u8. Note that "
                        "u64 is not supported but i64 is."}});
}

TEST_P(BitmapCommands, BitFieldOverflowsAsToldTo) {
  expect_replies(run,
                 {{"BITFIELD k SET u2 0 3 INCRBY u2 0 1", "[0, 0]"},
                  {"BITFIELD k OVERFLOW SAT INCRBY u2 0 9 INCRBY u2 0 -9", "[3, 0]"},
                  {"BITFIELD k OVERFLOW SAT INCRBY i2 0 9 INCRBY i2 0 -9", "[1, -2]"},
                  {"BITFIELD k OVERFLOW FAIL INCRBY i2 0 -1 GET i2 0", "[(nil), -2]"},
                  {"BITFIELD k OVERFLOW FAIL SET u2 0 4 OVERFLOW WRAP SET u2 0 5", "[(nil), 2]"},
                  {"BITFIELD k GET u2 0", "[1]"},
                  {"BITFIELD new OVERFLOW FAIL SET u2 8 4", "[(nil)]"},
                  {"STRLEN new", "2"}});
}

TEST_P(BitmapCommands, CauseEventsOnlyIfSomethingChanges) {
  const auto events_of = [&](std::string_view line) {
    run(line);
    return run.events();
  };
  using Events = std::vector<std::string>;
  EXPECT_EQ(events_of("SETBIT k 1 1"), Events{"setbit 1-0 k=@"});
  EXPECT_EQ(events_of("SETBIT k 1 1"), Events{});
  EXPECT_EQ(events_of("BITFIELD k SET u8 0 65 SET u8 0 66"), Events{"setbit 2-0 k=B"});
  EXPECT_EQ(events_of("BITFIELD k SET u8 0 66 GET u8 0"), Events{});
  EXPECT_EQ(events_of("BITOP OR d k"), Events{"set 3-0 d=B"});
  EXPECT_EQ(events_of("BITOP OR d none"), Events{"del 4-0 d"});
  EXPECT_EQ(events_of("BITOP OR d none"), Events{});
}

TEST_P(BitmapCommands, RefuseOtherTypes) {
  run("RPUSH l x");
  for (std::string_view line :
       {"SETBIT l 1 1", "GETBIT l 1", "BITCOUNT l", "BITPOS l 1", "BITOP OR d l", "BITFIELD l",
        "BITFIELD l SET u8 0 1", "BITFIELD_RO l GET u8 0"}) {
    EXPECT_EQ(run(line), fmt::format("(error) {}", errors::kWrongType)) << line;
  }
  expect_replies(run, {{"SET k a", "OK"}, {"BITOP OR l k", "1"}, {"GET l", "\"a\""}});
}

}  // namespace kvorum::command::testing

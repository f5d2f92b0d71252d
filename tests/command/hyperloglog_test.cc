#include <cstdlib>

#include "command/parse.h"
#include "command/types/hyperloglog_value.h"
#include "command_fixture.h"
#include "tests/base/sanitized.h"

namespace kvorum::command::testing {

class HyperLogLogCommands : public CommandTest {
 protected:
  // Adds the numbers from `begin` up to `end`.
  void add(const std::string& key, int begin, int end) {
    Words line{"PFADD", key};
    for (int i = begin; i < end; ++i) line.push_back(std::to_string(i));
    run.run(line);
  }
  int64_t count(const std::string& keys) { return std::atoll(run("PFCOUNT " + keys).c_str()); }
};
KVORUM_COMMAND_TESTS(HyperLogLogCommands);

constexpr std::string_view kNotHyperLogLog =
    "(error) WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr std::string_view kDamagedHyperLogLog = "(error) INVALIDOBJ Corrupted HLL object detected";

// A sparse value with these runs.
std::string sparse(std::string_view runs) {
  return std::string("HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80", 16).append(runs);
}

TEST_P(HyperLogLogCommands, CountDifferentElements) {
  expect_replies(run, {{"PFCOUNT k", "0"},
                       {"PFADD k a b c", "1"},
                       {"PFADD k c b a", "0"},
                       {"PFCOUNT k", "3"},
                       {"EXPIRE k 100", "1"},
                       {"PFADD k d", "1"},
                       {"TTL k", "100"},
                       {"PFADD empty", "1"},
                       {"PFADD empty", "0"},
                       {"PFCOUNT empty", "0"},
                       {"PFADD other c d e", "1"},
                       {"PFCOUNT k other none", "5"},
                       {"PFMERGE all k other none", "OK"},
                       {"PFCOUNT all", "5"},
                       {"PFMERGE k", "OK"},
                       {"TTL k", "100"}});
}

TEST_P(HyperLogLogCommands, StayCloseToTheTruth) {
  int added = 0;
  for (int until : {100, 1000, 10'000, 100'000}) {
    add("k", added, until);
    added = until;
    EXPECT_NEAR(static_cast<double>(count("k")), until, until * 0.03);
  }
  EXPECT_EQ(run("STRLEN k"), "12304");
}

// The bytes are those that redis-server 7.0 stores.
TEST_P(HyperLogLogCommands, HaveTheFormatOfRedis) {
  run("PFADD k");
  EXPECT_EQ(run.raw({"GET", "k"}), "$18\r\n" + sparse("\x7f\xff") + "\r\n");
}

TEST_P(HyperLogLogCommands, ReturnTheCountThatRedisStored) {
  std::string value = sparse("\x7f\xff");
  value.replace(8, 8, std::string("\x05\0\0\0\0\0\0\0", 8));
  run.run({"SET", "k", value});
  expect_replies(run, {{"PFCOUNT k", "5"}, {"PFADD k a", "1"}, {"PFCOUNT k", "1"}});
}

TEST_P(HyperLogLogCommands, RefuseOtherStrings) {
  run("RPUSH l x");
  const std::string dense = std::string("HYLL\0\0\0\0", 8) + std::string(12'295, '\0');
  const std::string unknown = std::string("HYLL\x02\0\0\0", 8) + std::string(12'296, '\0');
  for (const std::string& value : {std::string(), std::string("HYLL"), std::string(12'304, 'H'),
                                   std::string("12"), dense, unknown}) {
    run.run({"SET", "k", value});
    for (std::string_view line :
         {"PFADD k a", "PFCOUNT k", "PFCOUNT none k", "PFMERGE k none", "PFMERGE none k"}) {
      EXPECT_EQ(run(line), kNotHyperLogLog) << line;
    }
  }
  for (std::string_view line : {"PFADD l a", "PFCOUNT l", "PFMERGE l", "PFMERGE none l"}) {
    EXPECT_EQ(run(line), fmt::format("(error) {}", errors::kWrongType)) << line;
  }
  EXPECT_EQ(run("EXISTS none"), "0");
}

TEST_P(HyperLogLogCommands, FindDamage) {
  // No registers, too few, too many, and half of a run.
  for (std::string_view runs : {"", "\x7f\xfe", "\x7f\xff\x80", "\x7f"}) {
    const std::string value = sparse(runs);
    run.run({"SET", "k", value});
    EXPECT_EQ(run("PFCOUNT k"), kDamagedHyperLogLog);
    EXPECT_EQ(run("PFCOUNT k none"), kDamagedHyperLogLog);
    EXPECT_EQ(run("PFMERGE none k"), kDamagedHyperLogLog);
  }
  run.run({"SET", "k", sparse("\x80")});
  EXPECT_EQ(run("PFADD k a"), kDamagedHyperLogLog);
}

TEST_P(HyperLogLogCommands, CauseEventsOnlyIfSomethingChanges) {
  const auto names_after = [&](std::string_view line) {
    run(line);
    std::string names;
    for (const HistoryEvent& event : run.event_batch()) names += event.kind->name;
    return names;
  };
  EXPECT_EQ(names_after("PFADD k a"), "pfadd");
  EXPECT_EQ(names_after("PFADD k a"), "");
  EXPECT_EQ(names_after("PFCOUNT k"), "");
  EXPECT_EQ(names_after("PFMERGE k"), "pfadd");
}

TEST_P(HyperLogLogCommands, ObeyTheLimitOfTheEntry) {
  run.limits.value_bytes_max = 17;
  EXPECT_EQ(run("PFADD k"), "(error) ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  EXPECT_EQ(run("EXISTS k"), "0");
}

// Registers that are raised in ascending order are found from where the last search ended.
TEST(HyperLogLogValue, DoesNotDependOnHowARegisterIsFound) {
  for (uint64_t seed = 1; seed <= (full_size() ? 24 : 12); ++seed) {
    HyperLogLog ascending;
    HyperLogLog searched;
    uint64_t random = seed;
    for (int round = 0; round < 3; ++round) {
      for (size_t position = 0; position < 16384; ++position) {
        random = random * 6364136223846793005 + 1442695040888963407;
        if ((random >> 33) % 60 >= seed % 12 + 1) continue;
        const RankedElement element{position, static_cast<uint8_t>(1 + (random >> 60) % 3)};
        const HyperLogLog::Raised raised = ascending.raise(element);
        // A new object searches from the first run.
        HyperLogLog fresh(searched.changed_value());
        ASSERT_EQ(fresh.raise(element), raised);
        searched = HyperLogLog(fresh.changed_value());
      }
    }
    ASSERT_EQ(ascending.changed_value(), searched.changed_value()) << seed;
  }
}

}  // namespace kvorum::command::testing

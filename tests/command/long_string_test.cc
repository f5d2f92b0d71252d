// Strings with chunks give the same replies and events as strings in one row, which is how the
// level before stores them, and as a std::string.

#include <gtest/gtest.h>

#include <algorithm>

#include "base/feature_level.h"
#include "base/splitmix64.h"
#include "command/executable.h"
#include "command_fixture.h"
#include "memory_store.h"
#include "state/collection/stored.h"
#include "state/history_values.h"

namespace kvorum::command::testing {
namespace {

class LongStrings : public CommandTest {
 protected:
  uint64_t below(uint64_t end) { return splitmix64(seed_) % end; }
  std::string number_below(uint64_t end) { return std::to_string(below(end)); }
  std::string text(uint64_t bytes, uint64_t letters = 256) {
    std::string made(bytes, '\0');
    for (char& byte : made) byte = static_cast<char>(below(letters));
    return made;
  }

  Words any_command() {
    const std::string key = "k" + number_below(3);
    const std::string other = "k" + number_below(3);
    const std::string byte = number_below(7000);
    const std::string bit = number_below(56'000);
    const std::vector<Words> often = {
        {"APPEND", key, text(below(20))},
        {"SETRANGE", key, byte, text(below(4) == 0 ? below(2500) : 3)},
        {"SETBIT", key, bit, number_below(2)},
        {"BITFIELD", key, "INCRBY", "i61", bit, byte, "SET", "u9", "8188", byte, "GET", "u7", bit},
        {"GETRANGE", key, byte, number_below(7000)},
        {"GETBIT", key, bit},
        {"BITCOUNT", key, bit, number_below(56'000), "BIT"},
        {"BITPOS", key, number_below(2), bit, "-3", "BIT"},
        {"STRLEN", key}};
    // clang-format off
    const std::vector<Words> rarely = {
        {"GET", key}, {"DEL", key}, {"SET", key, text(below(3000))}, {"RENAME", key, other},
        {"COPY", key, other, "REPLACE"}, {"MOVE", key, "1"}, {"SWAPDB", "0", "1"}, {"FLUSHDB"},
        {"FLUSHALL"}, {"PEXPIRE", key, "20"}, {"PERSIST", key}, {"GETEX", key, "PX", "50"},
        {"BITOP", "AND", key, other, "k0"}, {"BITOP", "XOR", key, other, "k0"}, {"TYPE", key},
        {"BITOP", "NOT", key, other}, {"MGET", key, other}, {"FETCHALL", "k*"}, {"DUMP", key},
        {"SCAN", "0", "TYPE", "string"}, {"OBJECT", "ENCODING", key}, {"LPOP", key},
        {"GETDEL", key}, {"INCR", key}, {"GETSET", key, "v"}, {"SET", key, "v", "NX", "GET"},
        {"FETCH", key, other}, {"FETCHALL", "k*", "MAXBYTES", "3000"}, {"LCS", key, "none"}};
    // clang-format on
    return below(5) == 0 ? rarely[below(rarely.size())] : often[below(often.size())];
  }

  size_t element_rows() {
    const auto reader = store_.get().new_reader();
    size_t rows = 0;
    reader->begin().for_each_element("\1", [&rows](std::string_view row, std::string_view) {
      const bool is_setting = row.starts_with(std::string(kAfterBodies) + "C");
      rows += is_setting ? 0 : 1;
      return true;
    });
    reader->end();
    return rows;
  }

  // Runs a command, and notes its events.
  std::string record(const Words& command) {
    std::string reply = run.raw(command);
    note_events();
    return reply;
  }
  void note_events() {
    for (const HistoryEvent& event : run.event_batch()) {
      if (!event.is_notice()) live_.push_back(worded(event));
    }
  }
  // Whether the history is the end of the live events. Returns its length.
  size_t expect_history_like_live_events() {
    const std::vector<std::string> history = run.history();
    EXPECT_TRUE(history.size() <= live_.size() &&
                std::equal(history.rbegin(), history.rend(), live_.rbegin()));
    return history.size();
  }

  uint64_t seed_ = 1;
  std::vector<std::string> live_;
};
KVORUM_COMMAND_TESTS(LongStrings);

TEST_P(LongStrings, BehaveLikeStringsInOneRow) {
  MemoryStore old_store;
  set_feature_level(old_store, kAnySize.previous());
  CommandRunner old(old_store);
  run.keep_history(64 << 20);
  for (int step = 0; step < 2000; ++step) {
    const Words command = any_command();
    old.now = ++run.now;
    ASSERT_TRUE(record(command) == old.raw(command)) << step << " " << command[0];
    ASSERT_TRUE(run.events() == old.events()) << step << " " << command[0];
  }
  EXPECT_EQ(expect_history_like_live_events(), live_.size());
  run("FLUSHALL");
  for (int i = 0; i < 10; ++i) run.expire_due(1000);
  EXPECT_EQ(element_rows(), 0U);
}

char combined_byte(std::string_view operation, int first, int second, int third) {
  const int others = second | third;
  if (operation == "AND") return static_cast<char>(first & second & third);
  if (operation == "OR") return static_cast<char>(first | others);
  if (operation == "XOR") return static_cast<char>(first ^ second ^ third);
  if (operation == "DIFF") return static_cast<char>(first & ~others);
  if (operation == "DIFF1") return static_cast<char>(~first & others);
  if (operation == "ANDOR") return static_cast<char>(first & others);
  if (operation == "NOT") return static_cast<char>(~first);
  return static_cast<char>((first ^ second ^ third) & ~(first & second & third));
}

// Released versions put the whole result at once, as SET does.
TEST_P(LongStrings, BitopInPartsWritesTheRowsAndEventsOfSet) {
  MemoryStore other_store;
  CommandRunner whole(other_store);
  const std::string patched = text(400'001);
  const std::string plain = text(300'003);
  const std::string tail = text(20'000);
  const size_t tail_at = (8 << 20) + 77;
  const std::string sparse = plain.substr(9) + std::string(tail_at + 9 - plain.size(), '\0') + tail;
  const auto at = [](const std::string& bytes, size_t i) {
    return i < bytes.size() ? static_cast<uint8_t>(bytes[i]) : 0;
  };
  for (const std::string operation : {"AND", "OR", "XOR", "DIFF", "DIFF1", "ANDOR", "ONE", "NOT"}) {
    for (CommandRunner* runner : {&run, &whole}) {
      runner->limits.value_bytes_max = 512 << 20;
      runner->keep_history(1 << 20);
      runner->run({"DEL", "patched"});
      runner->run({"APPEND", "patched", patched});
      runner->run({"MSET", "plain", plain, "sparse", sparse});
    }
    std::string expected(sparse.size(), combined_byte(operation, 0, 0, 0));
    for (size_t i = 0; i < sparse.size(); i = i == patched.size() ? tail_at : i + 1) {
      expected[i] = combined_byte(operation, at(sparse, i), at(patched, i), at(plain, i));
    }
    Words bitop = {"BITOP", operation, "patched", "sparse", "patched", "plain"};
    if (operation == "NOT") bitop.resize(4);
    EXPECT_EQ(run.run(bitop), std::to_string(sparse.size()));
    whole.run({"SET", "patched", expected});
    EXPECT_TRUE(run.events() == whole.events()) << operation;
    EXPECT_TRUE(run.history_bytes() == whole.history_bytes()) << operation;
    EXPECT_TRUE(run.contents() == whole.contents()) << operation;
  }
}

TEST_P(LongStrings, StayInOneRowBelowTheirLevel) {
  store_.set_feature_level(kAnySize.previous());
  run.keep_history(64 << 20);
  run("SETRANGE k 2000000 a");
  run("APPEND k b");
  EXPECT_EQ(element_rows(), 0U);
  EXPECT_GT(run.applied().history.bytes, 4'000'000U);
  store_.set_feature_level(kAnySize);
  CommandRunner later(store_.get());
  EXPECT_EQ(later("APPEND k c"), "2000003");
  EXPECT_EQ(element_rows(), 1U);
  EXPECT_EQ(later("GETRANGE k -3 -1"), "\"abc\"");
}

TEST_P(LongStrings, ThatAreWrittenAsAWholeMatchAModel) {
  std::string model = text(1000) + std::string(1 << 20, '\0') + text(40'000);
  run.run({"SET", "k", model});
  for (int step = 0; step < 50; ++step) {
    const uint64_t offset = below(model.size() + 20'000);
    const std::string part = text(1 + below(20'000));
    model.resize(std::max<size_t>(model.size(), offset + part.size()));
    model.replace(offset, part.size(), part);
    run.run({"SETRANGE", "k", std::to_string(offset), part});
  }
  EXPECT_TRUE(run.raw({"GET", "k"}) == fmt::format("${}\r\n{}\r\n", model.size(), model));
  EXPECT_GT(std::stoull(run("MEMORY USAGE k")), model.size());
  run("SET k short");
  EXPECT_EQ(element_rows(), 0U);
}

TEST_P(LongStrings, GrowToTheSizeOfRedis) {
  run.limits.value_bytes_max = 512 << 20;
  run.keep_history(1 << 20);
  expect_replies(run, {{"SETBIT k 4294967295 1", "0"},
                       {"STRLEN k", "536870912"},
                       {"RENAME k other", "OK"},
                       {"COPY other k", "1"},
                       {"BITPOS k 1 -100000", "4294967295"},
                       {"BITFIELD k INCRBY u8 #536870911 2", "[3]"},
                       {"BITCOUNT other -100000 -1", "1"}});
  EXPECT_TRUE(run("APPEND k x").starts_with("(error) ERR string exceeds"));
  EXPECT_EQ(run.history().front(), "setbit 1-0 k");
  EXPECT_EQ(element_rows(), 2U);
}

TEST_P(LongStrings, AreOnlyAssembledForRepliesThatHoldThem) {
  run("SETRANGE k 99999 a");
  run("SETRANGE sparse 99999 a");
  run.run({"SETRANGE", "sparse", "0", "HYLL\1"});
  const auto reader = store_.get().new_reader();
  const auto assembled = [&](std::string_view line, size_t room, uint64_t steps) {
    const Words list = words(line);
    const std::vector<std::string_view> args(list.begin(), list.end());
    Keyspace keys(reader->begin(), run.now, 0);
    keys.allow(steps);
    std::string out;
    resp::ReplyWriter reply(out, resp::Protocol::kResp2, room);
    run_read(std::get<Read>(test_table().find(args)->handler), keys, args, reply);
    reader->end();
    return keys.script().reads.row_bytes;
  };
  constexpr size_t kMuch = 1 << 20;
  for (std::string_view line :
       {"PFCOUNT k", "LLEN k", "HLEN k", "SUNION k", "ZUNION 1 k", "XLEN k", "SORT k"}) {
    EXPECT_EQ(assembled(line, kMuch, kMuch), 0U) << line;
  }
  EXPECT_EQ(assembled("PFCOUNT sparse", kMuch, kMuch), 100'000U);
  EXPECT_EQ(assembled("GET k", kMuch, kMuch), 100'000U);
  EXPECT_EQ(assembled("GET k", 1000, kMuch), 0U);
  EXPECT_EQ(assembled("GET k", kMuch, 1000), 0U);
  EXPECT_EQ(assembled("MGET k k k", 150'000, kMuch), 100'000U);
}

TEST_P(LongStrings, AreComparedAndRefusedAsNumbers) {
  run("SETRANGE k 99999 a");
  const std::string value = std::string(99'999, '\0') + "a";
  EXPECT_EQ(run("INCR k"), "(error) ERR value is not an integer or out of range");
  EXPECT_EQ(run("INCRBYFLOAT k 1"), "(error) ERR value is not a valid float");
  EXPECT_EQ(run.run({"DELIFEQ", "k", ""}), "0");
  EXPECT_EQ(run.raw({"SET", "k", "v", "IFEQ", ""}), "$-1\r\n");
  EXPECT_EQ(run.run({"RENEW", "k", value, "1000"}), "1");
  EXPECT_EQ(run.run({"DELIFEQ", "k", value}), "1");
  EXPECT_EQ(element_rows(), 0U);
}

TEST_P(LongStrings, ExpireInStepsIfTheyHaveSnapshots) {
  run.keep_history(64 << 20);
  for (const char* key : {"a", "b"}) {
    run.run({"SETRANGE", key, std::to_string(kPartWeightMax), "x"});
    run.run({"PEXPIRE", key, "10"});
  }
  run.now += 20;
  for (int step = 0; step < 2; ++step) {
    run.expire_due(1000);
    EXPECT_EQ(run.events().size(), 1U);
  }
}

TEST_P(LongStrings, StayInTheHistoryWhenManyAreRemovedAtOnce) {
  run.keep_history(256 << 20);
  const std::vector<std::string> keys{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"};
  for (const std::string& key : keys) run.run({"SETRANGE", key, "8000000", "x"});
  for (const std::string& key : keys) run.run({"SETRANGE", key, "0", "y"});
  run.run({"DEL", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j"});
  EXPECT_EQ(run.applied().history.floor, EventId{});
}

TEST_P(LongStrings, HaveValuesInEventsUpToALimitThatWasChosen) {
  run.keep_history(64 << 20);
  run.limits.value_bytes_max = 512 << 20;
  record({"SETRANGE", "k", "3000", "a"});
  record({"SETRANGE", "k", "9000000", "b"});
  EXPECT_EQ(live_.back(), "setrange 2-0 k");
  run.limits.value_bytes_max = 16 << 20;
  record({"APPEND", "k", "c"});
  EXPECT_TRUE(live_.back().ends_with("bc"));
  EXPECT_EQ(expect_history_like_live_events(), 3U);
}

TEST_P(LongStrings, AreRebuiltAfterTheyReturnToTheirName) {
  run.keep_history(1 << 20);
  for (std::string_view line :
       {"SETRANGE k 3000 a", "RENAME k other", "APPEND other b", "RENAME other k", "APPEND k c",
        "SWAPDB 0 1", "SWAPDB 0 1", "APPEND k d"}) {
    record(words(line));
  }
  EXPECT_EQ(expect_history_like_live_events(), live_.size());
}

TEST_P(LongStrings, TakeLittleRoomInTheHistory) {
  run.keep_history(64 << 20);
  run.want_events = false;
  run.run({"SET", "k", text(100'000)});
  run.exec(std::vector<Words>(3000, {"APPEND", "k", "0123456789"}));
  EXPECT_LT(run.applied().history.bytes, 100'000U + 3000 * 200);
}

TEST_P(LongStrings, AreRebuiltFromWhatATrimmedHistoryHolds) {
  run.keep_history(30'000);
  for (int step = 1; step <= 1500; ++step) {
    record({"SETRANGE", "k" + number_below(2), number_below(4000), text(200)});
    if (step % 300 == 0) {
      EXPECT_GT(expect_history_like_live_events(), 50U);
    }
  }
  EXPECT_NE(run.applied().history.floor, EventId{});
}

TEST_P(LongStrings, AreRebuiltInAnyOrderWithAnyBudget) {
  run.keep_history(64 << 20);
  for (int step = 0; step < 600; ++step) record(any_command());
  const auto reader = store_.get().new_reader();
  storage::View& view = reader->begin();
  std::vector<std::pair<EventId, std::string>> rows;
  view.for_each_history({}, [&rows](EventId first, std::string_view row) {
    rows.emplace_back(first, row);
    return true;
  });
  std::vector<HistoryEvent> events;
  for (const auto& [first, row] : rows) {
    HistoryRowReader row_reader(first, row);
    for (HistoryEvent event; row_reader.next(event);) events.push_back(event);
  }
  ASSERT_EQ(events.size(), live_.size());
  HistoryValues values;
  for (size_t step = 0; step < 2 * events.size(); ++step) {
    const size_t number =
        step < events.size() ? below(events.size()) : 2 * events.size() - 1 - step;
    HistoryEvent event = events[number];
    while (!event.delta.empty() && !event.value) {
      size_t budget = 0;
      event.value = values.value_of(event, view, *reader, budget);
    }
    ASSERT_TRUE(worded(event) == live_[number]) << event.id.to_string();
  }
  reader->end();
}

TEST_P(LongStrings, HoldTheSameHyperLogLogsAsOneRow) {
  MemoryStore old_store;
  set_feature_level(old_store, kAnySize.previous());
  CommandRunner old(old_store);
  for (int step = 0; step < 400; ++step) {
    const std::string key = "k" + number_below(2);
    Words command = {"PFADD", key};
    for (uint64_t left = below(8) == 0 ? 300 : below(4); left > 0; --left) {
      command.push_back(number_below(20'000));
    }
    if (step % 97 == 96) command = {"PFMERGE", key, "k1"};
    if (step % 71 == 70) command = {"SETBIT", key, "90000", "1"};
    ASSERT_EQ(run.run(command), old.run(command)) << step;
    ASSERT_TRUE(run.events() == old.events()) << step;
    ASSERT_EQ(run.run({"PFCOUNT", key}), old.run({"PFCOUNT", key})) << step;
  }
}

TEST(LongValues, AreOnlyAssembledForListenersThatLookAtThem) {
  KeyInterest interest;
  interest.add_all_names();
  interest.add_key("watched");
  EventBatch events(&interest);
  EXPECT_FALSE(events.wants_long_value("other"));
  interest.add_key("unrelated");
  EXPECT_FALSE(events.may_lack_wanted());
  interest.add_key("other");
  EXPECT_TRUE(events.may_lack_wanted());
  EXPECT_TRUE(events.wants_long_value("watched"));
  events.add({1, 0}, events::kSet, "other", std::string(65 << 20, 'x'));
  EXPECT_FALSE(events.wants_long_value("watched"));
  EXPECT_TRUE(events.overflowed());
}

// The table of the textbook, and the way back that Redis takes.
std::string common_subsequence(const std::string& a, const std::string& b) {
  std::vector<std::vector<int>> at(a.size() + 1, std::vector<int>(b.size() + 1));
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      at[i][j] = a[i - 1] == b[j - 1] ? at[i - 1][j - 1] + 1 : std::max(at[i - 1][j], at[i][j - 1]);
    }
  }
  std::string common;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] == b[j - 1]) {
      common.insert(common.begin(), a[--i]);
      --j;
    } else {
      at[i - 1][j] > at[i][j - 1] ? --i : --j;
    }
  }
  return common;
}

TEST_P(LongStrings, HaveTheCommonSubsequenceOfTheTextbook) {
  for (int step = 0; step < 50; ++step) {
    const std::string a = text(below(260), 2 + below(40));
    const std::string b = text(below(260), 2 + below(40));
    run.run({"MSET", "a", a, "b", b});
    const std::string common = common_subsequence(a, b);
    ASSERT_EQ(run.raw({"LCS", "a", "b"}), fmt::format("${}\r\n{}\r\n", common.size(), common));
  }
  run.run({"MSET", "a", std::string(11'000, 'x'), "b", std::string(12'000, 'x')});
  EXPECT_EQ(run("LCS a b LEN"), "11000");
}

}  // namespace
}  // namespace kvorum::command::testing

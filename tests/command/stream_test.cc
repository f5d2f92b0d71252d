// Streams: entries, reading them, and trimming.
#include <map>
#include <random>

#include "command_fixture.h"
#include "state/collection/stream_id.h"

namespace kvorum::command::testing {
namespace {

class StreamCommands : public CommandTest {
 protected:
  void add_entries(const std::string& key, int from, int to) {
    for (int i = from; i <= to; ++i) run.run({"XADD", key, fmt::format("{}-0", i), "n", "v"});
  }
  uint64_t element_rows() { return run.element_rows(); }
};
KVORUM_COMMAND_TESTS(StreamCommands);

TEST_P(StreamCommands, HoldEntriesInTheOrderOfTheirIds) {
  expect_replies(
      run, {{"XADD s 1-1 a 1 b 2", "\"1-1\""},
            {"XADD s 1-* a 3", "\"1-2\""},
            {"XADD s 5 a 4", "\"5-0\""},
            {"XLEN s", "3"},
            {"XLEN none", "0"},
            {"TYPE s", "stream"},
            {"OBJECT ENCODING s", "\"stream\""},
            {"XRANGE s - +",
             "[[\"1-1\", [\"a\", \"1\", \"b\", \"2\"]], [\"1-2\", [\"a\", \"3\"]], [\"5-0\", "
             "[\"a\", \"4\"]]]"},
            {"XRANGE s (1-1 (5-0", "[[\"1-2\", [\"a\", \"3\"]]]"},
            {"XRANGE s 1 1 COUNT 1", "[[\"1-1\", [\"a\", \"1\", \"b\", \"2\"]]]"},
            {"XREVRANGE s + - COUNT 1", "[[\"5-0\", [\"a\", \"4\"]]]"},
            {"XREVRANGE s (5-0 1-2", "[[\"1-2\", [\"a\", \"3\"]]]"},
            {"XRANGE s - + COUNT 0", "(nil array)"},
            {"XRANGE none - + COUNT 0", "[]"},
            {"XADD s 4 a 4",
             "(error) ERR The ID specified in XADD is equal or smaller than the target stream top "
             "item"}});
}

TEST_P(StreamCommands, MakeIdsFromTheTimeThatNeverGoBack) {
  EXPECT_EQ(run("XADD s * a 1"), "\"1700000000000-0\"");
  EXPECT_EQ(run("XADD s * a 1"), "\"1700000000000-1\"");
  run.now -= 1000;
  EXPECT_EQ(run("XADD s * a 1"), "\"1700000000000-2\"");
  run.now += 2000;
  EXPECT_EQ(run("XADD s * a 1"), "\"1700000001000-0\"");
  EXPECT_EQ(run("XADD s 18446744073709551615-18446744073709551615 a 1"),
            "\"18446744073709551615-18446744073709551615\"");
  EXPECT_EQ(run("XADD s * a 1"),
            "(error) ERR The stream has exhausted the last possible ID, unable to add more items");
}

TEST_P(StreamCommands, StayWhenTheyAreEmpty) {
  expect_replies(run, {{"XADD s NOMKSTREAM 1 a 1", "(nil)"},
                       {"XADD s 1 a 1", "\"1-0\""},
                       {"XDEL s 1 2", "1"},
                       {"EXISTS s", "1"},
                       {"XRANGE s - +", "[]"},
                       {"XREAD STREAMS s 0", "(nil array)"},
                       {"XADD s 1 a 1",
                        "(error) ERR The ID specified in XADD is equal or smaller than the target "
                        "stream top item"},
                       {"XADD s MAXLEN 0 2 a 1", "\"2-0\""},
                       {"XLEN s", "0"}});
}

TEST_P(StreamCommands, TellOfEachChange) {
  run.run({"XADD", "s", "1-0", "f", "two words"});
  EXPECT_EQ(run.events(), std::vector<std::string>({"xadd 1-0 s=1-0 f \"two words\""}));
  run("XADD s MAXLEN 1 2-0 f v");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xadd 2-0 s=2-0 f v", "xtrim 2-1 s=2-0"}));
  run("XDEL s 2-0 3-0");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xdel 3-0 s=2-0"}));
  run("XSETID s 9-9");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xsetid 4-0 s=9-9"}));
  run("XTRIM s MAXLEN 0");
  EXPECT_TRUE(run.events().empty());
  const std::string last = kStreamIdMax.to_string();
  run("XADD s " + last + " f v");
  run("XTRIM s MAXLEN 0");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xtrim 6-0 s"})) << "no id is after the last";
}

TEST_P(StreamCommands, TrimWholeBlocksIfThatIsEnough) {
  for (int i = 1; i <= 1000; ++i) run(fmt::format("XADD s MAXLEN ~ 555 {}-0 n v", i));
  expect_replies(run, {{"XLEN s", "600"},
                       {"XTRIM s MAXLEN ~ 0 LIMIT 99", "0"},
                       {"XTRIM s MAXLEN ~ 0 LIMIT 250", "200"},
                       {"XTRIM s MINID ~ 650", "0"},
                       {"XTRIM s MINID 650", "49"},
                       {"XTRIM s MINID ~ 5000", "351"},
                       {"XLEN s", "0"}});
}

TEST_P(StreamCommands, ManyEntriesGoInSteps) {
  add_entries("s", 1, 3000);
  EXPECT_EQ(run("XTRIM s MAXLEN 500"), "2500");
  EXPECT_EQ(element_rows(), 3031U) << "the entries, 29 closed blocks, and two records of work";
  expect_replies(run, {{"XLEN s", "500"},
                       {"XRANGE s - + COUNT 1", "[[\"2501-0\", [\"n\", \"v\"]]]"},
                       {"XRANGE s 1 2000", "[]"},
                       {"XREVRANGE s 2500 -", "[]"},
                       {"XDEL s 100", "0"}});
  for (int i = 0; i < 30; ++i) run.expire_due(100);
  EXPECT_EQ(element_rows(), 504U) << "with 4 closed blocks";
  add_entries("s", 3001, 4000);
  EXPECT_EQ(run("XTRIM s MAXLEN 0"), "1500");
  // Ids may begin again below the entries that are still to be removed.
  expect_replies(run, {{"XSETID s 10", "OK"}, {"XADD s 2600 a b", "\"2600-0\""}});
  for (int i = 0; i < 30; ++i) run.expire_due(100);
  EXPECT_EQ(element_rows(), 1U);
  expect_replies(run, {{"XRANGE s - +", "[[\"2600-0\", [\"a\", \"b\"]]]"},
                       {"COPY s t", "1"},
                       {"DEL s", "1"},
                       {"XLEN t", "1"}});
}

TEST_P(StreamCommands, ReadWhatIsAfterAnId) {
  expect_replies(
      run,
      {{"XADD s 1 a 1", "\"1-0\""},
       {"XADD s 2 a 2", "\"2-0\""},
       {"XADD t 1 b 1", "\"1-0\""},
       {"XREAD STREAMS s t 1 1", "[[\"s\", [[\"2-0\", [\"a\", \"2\"]]]]]"},
       {"XREAD COUNT 1 STREAMS s t 0 0",
        "[[\"s\", [[\"1-0\", [\"a\", \"1\"]]]], [\"t\", [[\"1-0\", [\"b\", \"1\"]]]]]"},
       {"XREAD STREAMS s $", "(nil array)"},
       {"XREAD BLOCK 10 STREAMS none 0", "(nil array)"},
       {"XREAD STREAMS s t 1",
        "(error) ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be "
        "specified."},
       {"XREAD NOACK STREAMS s 1",
        "(error) ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead."},
       {"XREAD STREAMS s >",
        "(error) ERR The > ID can be specified only when calling XREADGROUP using the GROUP "
        "<group> <consumer> option."}});
}

TEST_P(StreamCommands, OfAnotherDatabaseAreShownByTheirKey) {
  run.run(in_database(3, {"XADD", "s", "1", "a", "1"}));
  run.run(in_database(3, {"XGROUP", "CREATE", "s", "g", "0"}));
  EXPECT_EQ(run.run(in_database(3, {"XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"})),
            "[[\"s\", [[\"1-0\", [\"a\", \"1\"]]]]]");
  EXPECT_EQ(run.run(in_database(3, {"XREAD", "STREAMS", "s", "0"})),
            "[[\"s\", [[\"1-0\", [\"a\", \"1\"]]]]]");
  EXPECT_EQ(run.run(in_database(3, {"XPENDING", "s", "h"})),
            "(error) NOGROUP No such key 's' or consumer group 'h'");
}

// Every operation on entries, compared with a map.
TEST_P(StreamCommands, BehaveLikeMaps) {
  std::mt19937_64 random(1);
  std::map<uint64_t, std::string> entries;
  uint64_t last = 0;
  for (int i = 0; i < 4000; ++i) {
    const uint64_t id = random() % (last + 2);
    switch (random() % 12) {
      case 0:
        ASSERT_EQ(run(fmt::format("XDEL s {}", id)), entries.erase(id) > 0 ? "1" : "0");
        break;
      case 1: {
        if (random() % 20 != 0) break;
        const uint64_t before = entries.size();
        entries.erase(entries.begin(), entries.lower_bound(id));
        if (last == 0) break;
        ASSERT_EQ(run(fmt::format("XTRIM s MINID {}", id)),
                  std::to_string(before - entries.size()));
        break;
      }
      case 2: {
        if (last == 0) break;
        const uint64_t most = random() % 1000;
        const uint64_t removed = entries.size() - std::min<uint64_t>(entries.size(), most);
        ASSERT_EQ(run(fmt::format("XTRIM s MAXLEN {}", most)), std::to_string(removed));
        entries.erase(entries.begin(), std::next(entries.begin(), static_cast<long>(removed)));
        break;
      }
      default:
        last += 1 + random() % 3;
        entries[last] = std::to_string(i);
        run(fmt::format("XADD s {} v {}", last, i));
    }
    ASSERT_EQ(run("XLEN s"), std::to_string(entries.size()));
    const auto next = entries.lower_bound(id);
    ASSERT_EQ(run(fmt::format("XRANGE s {} + COUNT 1", id)),
              next == entries.end()
                  ? "[]"
                  : fmt::format("[[\"{}-0\", [\"v\", \"{}\"]]]", next->first, next->second));
    if (i % 50 == 0) run.expire_due(64);
  }
}

// The rows of removed entries are removed in steps, and nobody would do that for a copy's.
TEST_P(StreamCommands, ACopyHasOnlyLiveRows) {
  for (int i = 1; i <= 3000; ++i) run(fmt::format("XADD s {} f v", i));
  run("XGROUP CREATE s gone 0");
  run("XREADGROUP GROUP gone c COUNT 500 STREAMS s >");
  run("XGROUP DESTROY s gone");
  EXPECT_EQ(run.exec({{"XTRIM", "s", "MAXLEN", "200"}, {"COPY", "s", "t"}, {"DEL", "s"}}),
            "[2800, 1, 1]");
  for (int i = 0; i < 10; ++i) run.expire_due(1000);
  run("XTRIM t MAXLEN 5");
  run.expire_due(1000);
  uint64_t rows = 0;
  const std::unique_ptr<storage::Reader> reader = store_.get().new_reader();
  reader->begin().for_each_element("\1", [&](auto, auto) { return ++rows > 0; });
  reader->end();
  EXPECT_LE(rows, 5U + 3U);
}

}  // namespace
}  // namespace kvorum::command::testing

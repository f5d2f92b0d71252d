// Consumer groups of streams.
#include <map>
#include <random>
#include <set>

#include "command_fixture.h"
#include "tests/base/sanitized.h"

namespace kvorum::command::testing {
namespace {

class StreamGroups : public CommandTest {
 protected:
  void SetUp() override {
    for (int i = 1; i <= 3; ++i) run(fmt::format("XADD s {}-0 n {}", i, i));
    EXPECT_EQ(run("XGROUP CREATE s g 0"), "OK");
  }
  uint64_t element_rows() { return run.element_rows(); }
};
KVORUM_COMMAND_TESTS(StreamGroups);

TEST_P(StreamGroups, SummarizeOnlyTheConsumersWithPendingEntriesByName) {
  for (const char* name : {"idle", "z", "resting", "a"}) {
    run(fmt::format("XGROUP CREATECONSUMER s g {}", name));
  }
  run("XADD s 4-0 n 4");
  for (const char* name : {"z", "a", "z", "resting"}) {
    run(fmt::format("XREADGROUP GROUP g {} COUNT 1 STREAMS s >", name));
  }
  run("XGROUP CREATE s next 0");
  run("XREADGROUP GROUP next other STREAMS s >");
  const char* const three = "[3, \"1-0\", \"3-0\", [[\"a\", \"1\"], [\"z\", \"2\"]]]";
  expect_replies(run, {{"XACK s g 4-0", "1"},
                       {"XPENDING s g", three},
                       {"XNACK s g FAIL IDS 1 2-0", "1"},
                       {"XPENDING s g", "[3, \"1-0\", \"3-0\", [[\"z\", \"2\"]]]"}});
}

TEST_P(StreamGroups, KeepTheOrderOfReleasesFromBeforeTheFirstClaim) {
  run("XREADGROUP GROUP g a STREAMS s >");
  expect_replies(run, {{"XNACK s g FAIL IDS 1 3-0", "1"}, {"XNACK s g FAIL IDS 2 1-0 2-0", "2"}});
  expect_replies(run, {{"XACK s g 1-0", "1"}});
  for (const char* next : {"3-0", "2-0"}) {
    run("XREADGROUP GROUP g b COUNT 1 CLAIM 1000 STREAMS s >");
    expect_replies(run, {{fmt::format("XPENDING s g {0} {0} 1", next),
                          fmt::format("[[\"{}\", \"b\", 0, 2]]", next)}});
  }
  expect_replies(run, {{"XREADGROUP GROUP g b CLAIM 1000 STREAMS s >", "(nil array)"}});
}

TEST_P(StreamGroups, DeliverEachEntryToOneConsumer) {
  expect_replies(run,
                 {{"XREADGROUP GROUP g a COUNT 2 STREAMS s >",
                   "[[\"s\", [[\"1-0\", [\"n\", \"1\"]], [\"2-0\", [\"n\", \"2\"]]]]]"},
                  {"XREADGROUP GROUP g b STREAMS s >", "[[\"s\", [[\"3-0\", [\"n\", \"3\"]]]]]"},
                  {"XREADGROUP GROUP g b STREAMS s >", "(nil array)"},
                  {"XPENDING s g", "[3, \"1-0\", \"3-0\", [[\"a\", \"2\"], [\"b\", \"1\"]]]"},
                  {"XACK s g 1-0 1-0 9-0", "1"},
                  {"XREADGROUP GROUP g a STREAMS s 0", "[[\"s\", [[\"2-0\", [\"n\", \"2\"]]]]]"},
                  {"XDEL s 2-0", "1"},
                  {"XREADGROUP GROUP g a STREAMS s 0", "[[\"s\", [[\"2-0\", (nil array)]]]]"},
                  {"XREADGROUP GROUP g c STREAMS s 0", "[[\"s\", []]]"},
                  {"XGROUP DELCONSUMER s g a", "1"},
                  {"XPENDING s g", "[1, \"3-0\", \"3-0\", [[\"b\", \"1\"]]]"},
                  {"XACK s g 3-0", "1"},
                  {"XPENDING s g", "[0, (nil), (nil), (nil array)]"},
                  {"XACK s nope 3-0", "0"},
                  {"XACK none g 3-0", "0"}});
}

TEST_P(StreamGroups, TellHowLongEntriesArePending) {
  run("XREADGROUP GROUP g a STREAMS s >");
  run.now += 50;
  expect_replies(run, {{"XPENDING s g - + 1", "[[\"1-0\", \"a\", 50, 1]]"},
                       {"XPENDING s g IDLE 51 - + 10", "[]"},
                       {"XPENDING s g (2-0 + 10 a", "[[\"3-0\", \"a\", 50, 1]]"},
                       {"XPENDING s g - + 10 b", "[]"},
                       {"XPENDING s g - +", "(error) ERR syntax error"}});
}

TEST_P(StreamGroups, GiveIdleEntriesToOthers) {
  run("XREADGROUP GROUP g a STREAMS s >");
  run.now += 50;
  expect_replies(run,
                 {{"XCLAIM s g b 51 1-0", "[]"},
                  {"XCLAIM s g b 50 1-0", "[[\"1-0\", [\"n\", \"1\"]]]"},
                  {"XCLAIM s g b 0 2-0 JUSTID", "[\"2-0\"]"},
                  {"XPENDING s g - + 10 b", "[[\"1-0\", \"b\", 0, 2], [\"2-0\", \"b\", 0, 1]]"},
                  {"XACK s g 1-0", "1"},
                  {"XCLAIM s g b 0 1-0", "[]"},
                  {"XCLAIM s g b 0 1-0 FORCE JUSTID IDLE 10 RETRYCOUNT 7", "[\"1-0\"]"},
                  {"XPENDING s g - 1 10", "[[\"1-0\", \"b\", 10, 7]]"},
                  {"XDEL s 2-0", "1"},
                  {"XAUTOCLAIM s g c 0 - COUNT 1", "[\"2-0\", [[\"1-0\", [\"n\", \"1\"]]], []]"},
                  {"XAUTOCLAIM s g c 0 2-0 JUSTID", "[\"0-0\", [\"3-0\"], [\"2-0\"]]"},
                  {"XPENDING s g", "[2, \"1-0\", \"3-0\", [[\"c\", \"2\"]]]"},
                  {"XCLAIM s g b 0 1-0 NOPE", "(error) ERR Unrecognized XCLAIM option 'NOPE'"},
                  {"XCLAIM s x b 0 1-0", "(error) NOGROUP No such key 's' or consumer group 'x'"}});
}

TEST_P(StreamGroups, AreCreatedAndDestroyed) {
  expect_replies(
      run,
      {{"XGROUP CREATE s g 0", "(error) BUSYGROUP Consumer Group name already exists"},
       {"XGROUP CREATE new g $",
        "(error) ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you "
        "may want to use the MKSTREAM option to create an empty stream automatically."},
       {"XGROUP CREATE new g $ MKSTREAM ENTRIESREAD 5", "OK"},
       {"XLEN new", "0"},
       {"XGROUP CREATECONSUMER s g a", "1"},
       {"XGROUP CREATECONSUMER s g a", "0"},
       {"XGROUP SETID s g 2-0", "OK"},
       {"XREADGROUP GROUP g a NOACK STREAMS s >", "[[\"s\", [[\"3-0\", [\"n\", \"3\"]]]]]"},
       {"XPENDING s g", "[0, (nil), (nil), (nil array)]"},
       {"XGROUP SETID s h $", "(error) NOGROUP No such consumer group 'h' for key name 's'"},
       {"XGROUP DESTROY s g", "1"},
       {"XGROUP DESTROY s g", "0"},
       {"XREADGROUP GROUP g a STREAMS s >",
        "(error) NOGROUP No such key 's' or consumer group 'g' in XREADGROUP with GROUP "
        "option"}});
  run("DEL new");
  for (int i = 0; i < 5; ++i) run.expire_due(100);
  EXPECT_EQ(element_rows(), 3U) << "the entries";
}

TEST_P(StreamGroups, TellOnlyOfChangesThatRedisNotifiesOf) {
  run("XREADGROUP GROUP g a STREAMS s >");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xgroup-createconsumer 5-0 s"}));
  run("XACK s g 1-0");
  EXPECT_TRUE(run.events().empty());
  run("XGROUP DELCONSUMER s g a");
  EXPECT_EQ(run.events(), std::vector<std::string>({"xgroup-delconsumer 6-0 s"}));
}

TEST_P(StreamGroups, AreDescribed) {
  run("XREADGROUP GROUP g a COUNT 1 STREAMS s >");
  run("XGROUP CREATECONSUMER s g b");
  run.now += 5;
  expect_replies(
      run,
      {{"XINFO GROUPS s",
        "[[\"name\", \"g\", \"consumers\", 2, \"pending\", 1, \"last-delivered-id\", \"1-0\", "
        "\"entries-read\", 1, \"lag\", 2]]"},
       {"XINFO CONSUMERS s g",
        "[[\"name\", \"a\", \"pending\", 1, \"idle\", 5, \"inactive\", 5], [\"name\", \"b\", "
        "\"pending\", 0, \"idle\", 5, \"inactive\", -1]]"},
       {"XINFO STREAM s",
        "[\"length\", 3, \"radix-tree-keys\", 1, \"radix-tree-nodes\", 2, \"last-generated-id\", "
        "\"3-0\", \"max-deleted-entry-id\", \"0-0\", \"entries-added\", 3, "
        "\"recorded-first-entry-id\", \"1-0\", \"groups\", 1, \"first-entry\", [\"1-0\", [\"n\", "
        "\"1\"]], \"last-entry\", [\"3-0\", [\"n\", \"3\"]]]"},
       {"XINFO STREAM s FULL COUNT 1",
        "[\"length\", 3, \"radix-tree-keys\", 1, \"radix-tree-nodes\", 2, \"last-generated-id\", "
        "\"3-0\", \"max-deleted-entry-id\", \"0-0\", \"entries-added\", 3, "
        "\"recorded-first-entry-id\", \"1-0\", \"entries\", [[\"1-0\", [\"n\", \"1\"]]], "
        "\"groups\", [[\"name\", \"g\", \"last-delivered-id\", \"1-0\", \"entries-read\", 1, "
        "\"lag\", 2, \"pel-count\", 1, \"pending\", [[\"1-0\", \"a\", 1700000000000, 1]], "
        "\"consumers\", [[\"name\", \"a\", \"seen-time\", 1700000000000, \"active-time\", "
        "1700000000000, \"pel-count\", 1, \"pending\", [[\"1-0\", 1700000000000, 1]]], [\"name\", "
        "\"b\", \"seen-time\", 1700000000000, \"active-time\", -1, \"pel-count\", 0, \"pending\", "
        "[]]]]]]"},
       {"XINFO STREAM none", "(error) ERR no such key"},
       {"XINFO CONSUMERS s h", "(error) NOGROUP No such consumer group 'h' for key name 's'"}});
}

// Random operations on the pending entries of one group, compared with a simple model.
TEST_P(StreamGroups, BehaveLikeAModel) {
  std::mt19937_64 random(1);
  std::map<int, std::string> pending;  // the consumer of each entry
  int added = 3;
  int delivered = 0;
  const auto consumer = [&random] { return std::string(1, static_cast<char>('a' + random() % 4)); };
  for (int i = 0; i < scaled(3000, 1000, 500); ++i) {
    const std::string name = consumer();
    const int id = 1 + static_cast<int>(random() % static_cast<uint64_t>(added));
    switch (random() % 8) {
      case 0:
        ASSERT_EQ(run(fmt::format("XACK s g {}", id)), pending.erase(id) > 0 ? "1" : "0");
        break;
      case 1:
        ASSERT_EQ(run(fmt::format("XCLAIM s g {} 0 {} JUSTID", name, id)),
                  pending.contains(id) ? fmt::format("[\"{}-0\"]", id) : "[]");
        if (pending.contains(id)) pending[id] = name;
        break;
      case 2:
        if (random() % 20 != 0) break;
        ASSERT_EQ(run(fmt::format("XGROUP DELCONSUMER s g {}", name)),
                  std::to_string(std::erase_if(
                      pending, [&name](const auto& entry) { return entry.second == name; })));
        break;
      case 3:
      case 4:
        run(fmt::format("XREADGROUP GROUP g {} COUNT 2 STREAMS s >", name));
        for (int n = 0; n < 2 && delivered < added; ++n) pending[++delivered] = name;
        break;
      default:
        run(fmt::format("XADD s {} n v", ++added));
    }
    std::map<std::string, int> counts;
    for (const auto& [entry, owner] : pending) ++counts[owner];
    std::string shown;
    for (const auto& [owner, count] : counts) {
      shown += fmt::format("{}[\"{}\", \"{}\"]", shown.empty() ? "" : ", ", owner, count);
    }
    ASSERT_EQ(run("XPENDING s g"),
              pending.empty()
                  ? "[0, (nil), (nil), (nil array)]"
                  : fmt::format("[{}, \"{}-0\", \"{}-0\", [{}]]", pending.size(),
                                pending.begin()->first, pending.rbegin()->first, shown));
  }
}

}  // namespace
}  // namespace kvorum::command::testing

// FETCHALL, DELALL and CHECKALL on ranges. tests/cluster/ranges_test.py has users and watches.

#include <random>
#include <set>

#include "base/feature_level.h"
#include "base/key_selection.h"
#include "command_fixture.h"
#include "resp/reply_parser.h"
#include "state/database.h"

namespace kvorum::command::testing {
namespace {

class SelectedKeys : public CommandTest {
 protected:
  Words fetched_keys(uint32_t database, const Words& args) {
    resp::ReplyParser parser;
    parser.feed(run.raw(in_database(database, args)));
    const resp::Value reply = parser.next().value().value();
    Words keys;
    for (const resp::Value& entry : reply.elements.at(1).elements) {
      keys.push_back(entry.elements[0].text);
    }
    return keys;
  }
};
KVORUM_COMMAND_TESTS(SelectedKeys);

TEST_P(SelectedKeys, AreRemovedWhateverTheirTypeWithAnEventEach) {
  for (const char* line : {"SET a 1", "HSET b f v", "RPUSH c 1", "SET d 1 PX 5", "XADD e 1 f v",
                           "ZADD f 1 m", "SET g 1"}) {
    run(line);
  }
  run.now += 5;
  EXPECT_EQ(run("DELALL [b,g)"), "4");
  EXPECT_EQ(run.events(),
            Words({"del 8-0 b", "del 8-1 c", "expired 8-2 d", "del 8-3 e", "del 8-4 f"}));
  expect_replies(run, {{"DELALL [g,a)", "0"}, {"DELALL [g,g)", "0"}, {"DBSIZE", "2"}});
  EXPECT_TRUE(run("DELALL [a)").starts_with("(error) ERR a range is"));
  EXPECT_TRUE(run("FETCHALL [a,b,c)").starts_with("(error) ERR a range is"));
  expect_replies(run, {{"DELALL [fg]", "1"}, {"DELALL [,)", "1"}, {"DBSIZE", "0"}});
}

TEST_P(SelectedKeys, AreListedWithoutValuesAndWithTheirCreation) {
  run("SET k 1");
  run("SET k 2");
  EXPECT_EQ(run("FETCHALL [k,) NOVALUES COUNT 1 WITHCREATED"),
            R"(["2-0", [["k", "string", "2-0", -1, (nil), "1-0"]]])");
}

TEST_P(SelectedKeys, AreRemovedInAnyNumberUnlessTheOperatorHasSetALimit) {
  Words fill{"MSET"};
  for (int i = 0; i < 3 * 1024; ++i) fill.insert(fill.end(), {"k" + std::to_string(i), "v"});
  run.run(fill);
  run.work_limits.bulk_rows_max = 3000;
  EXPECT_TRUE(run("DELALL k*").starts_with("(error) ERR all other writes would wait"));
  EXPECT_EQ(run("DBSIZE"), "3072");
  run.work_limits.bulk_rows_max = 0;
  expect_replies(run, {{"DELALL [k,l)", "3072"}, {"DBSIZE", "0"}});
}

TEST_P(SelectedKeys, AreTheConditionOfATransaction) {
  const auto runs = [this](const std::string& count, const std::string& id) {
    return run.exec({{"INCR", "n"}, {"CHECKALL", "c/*", count, id}}).starts_with("[");
  };
  run.run(in_database(1, {"MSET", "c/a", "1", "c/b", "1"}));
  run("MSET c/a 1 c/b 1");
  EXPECT_TRUE(runs("2", "2-1"));
  run("SWAPDB 0 1");
  EXPECT_FALSE(runs("2", "2-1"));
  run("SWAPDB 0 1");
  run("DEL c/a");
  EXPECT_FALSE(runs("2", "2-1"));
  run("SET c/new 1");
  EXPECT_FALSE(runs("2", "2-1"));
  EXPECT_FALSE(runs("2", "wrong"));
  EXPECT_EQ(run("GET n"), "\"1\"");
  expect_replies(run, {{"CHECKALL c/* 2 7-0", "1"}, {"CHECKALL [x,y) 0 0-0", "1"}});
}

TEST_P(SelectedKeys, NeedTheirFeatureLevel) {
  store_.set_feature_level(kKeyRanges.previous());
  CommandRunner early(store_.get());
  early("MSET a 1 aa 1 c 1");
  EXPECT_TRUE(early("DELALL [a,b)").starts_with("(error) ERR 'delall' needs feature level 9"));
  // What a logged script gets: a set that is not closed, and no new option.
  EXPECT_EQ(early("FETCHALL [a,b)"), R"(["1-2", [["a", "string", "1-0", -1, "1"]]])");
  EXPECT_EQ(early("FETCHALL * NOVALUES"), "(error) ERR syntax error");
}

TEST_P(SelectedKeys, AgreeWithAModelInAllDatabases) {
  std::mt19937 chance(7);
  const auto some_key = [&chance] {
    constexpr char kBytes[] = {'\0', 'c', 'd', ',', '\xff'};
    std::string key =
        chance() % 3 == 0 ? std::string(kDatabaseMarker.substr(0, 2 + chance() % 2)) : "";
    for (auto length = chance() % 3; length > 0; --length) key += kBytes[chance() % 5];
    return key;
  };
  std::set<std::string> model[3];
  for (int step = 0; step < 400; ++step) {
    const auto database = static_cast<uint32_t>(chance() % 3);
    std::set<std::string>& keys = model[database];
    const Words added{"MSET", some_key(), "v", some_key(), "v", some_key(), "v"};
    run.run(in_database(database, added));
    keys.insert({added[1], added[3], added[5]});
    const KeyBounds bounds{some_key(), some_key()};
    Words expected;
    std::ranges::copy_if(keys, std::back_inserter(expected),
                         [&](const std::string& key) { return bounds.contains(key); });
    Words paged = fetched_keys(database, {"FETCHALL", range_text(bounds), "COUNT", "1"});
    for (size_t before = 0; paged.size() > before && paged.size() <= keys.size();) {
      before = paged.size();
      const Words next{"FETCHALL", range_text(bounds), "AFTER", paged.back(), "COUNT", "4"};
      for (const std::string& key : fetched_keys(database, next)) paged.push_back(key);
    }
    ASSERT_EQ(paged, expected) << step;
    if (step % 5 == 0) {
      ASSERT_EQ(run.run(in_database(database, {"DELALL", range_text(bounds)})),
                std::to_string(expected.size()));
      for (const std::string& key : expected) keys.erase(key);
    }
    if (step % 90 == 89) {
      run("SWAPDB 0 1");
      model[0].swap(model[1]);
    }
  }
}

}  // namespace
}  // namespace kvorum::command::testing

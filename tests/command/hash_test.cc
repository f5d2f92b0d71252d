// Hashes, small and large, and their fields that expire.
#include <map>
#include <random>
#include <set>

#include "base/feature_level.h"
#include "command_fixture.h"
#include "memory_store.h"

namespace kvorum::command::testing {
namespace {

class HashCommands : public CommandTest {
 protected:
  // More fields than a small hash holds.
  void make_large(const std::string& key) {
    Words set = {"HSET", key};
    for (int i = 0; i < 300; ++i) {
      set.push_back(fmt::format("f{}", i));
      set.push_back(fmt::format("v{}", i));
    }
    EXPECT_EQ(run.run(set), "300");
  }
  uint64_t element_rows() { return run.element_rows(); }
};
KVORUM_COMMAND_TESTS(HashCommands);

TEST_P(HashCommands, KeepFieldsInTheirOrder) {
  expect_replies(run, {{"HSET h b 1 a 2 b 3", "2"},
                       {"HGET h b", "\"3\""},
                       {"HGET h x", "(nil)"},
                       {"HGETALL h", "[\"b\", \"3\", \"a\", \"2\"]"},
                       {"HKEYS h", "[\"b\", \"a\"]"},
                       {"HVALS h", "[\"3\", \"2\"]"},
                       {"HLEN h", "2"},
                       {"HDEL h b x b", "1"},
                       {"HDEL h a", "1"},
                       {"EXISTS h", "0"},
                       {"HSET h a", "(error) ERR wrong number of arguments for 'hset' command"}});
}

TEST_P(HashCommands, BecomeLargeAndStayEqual) {
  make_large("h");
  EXPECT_EQ(element_rows(), 300U);
  expect_replies(run, {{"HLEN h", "300"},
                       {"HGET h f17", "\"v17\""},
                       {"HSET h f17 new f300 x", "1"},
                       {"HGET h f17", "\"new\""},
                       {"HDEL h f0 f1 nope", "2"},
                       {"HLEN h", "299"},
                       {"HSTRLEN h f300", "1"}});
}

TEST_P(HashCommands, RowsOfARemovedHashGoInSteps) {
  store_.set_feature_level(kAnySize.previous());
  make_large("h");
  make_large("g");
  expect_replies(run, {{"DEL h", "1"}, {"SET g x", "OK"}, {"HLEN h", "0"}});
  EXPECT_EQ(element_rows(), 602U) << "the rows, and a record of the work for each hash";
  run.expire_due(100);
  EXPECT_EQ(element_rows(), 502U);
  for (int i = 0; i < 10; ++i) run.expire_due(100);
  EXPECT_EQ(element_rows(), 0U);
}

TEST_P(HashCommands, ALargeHashKeepsItsRowsWhenRenamed) {
  make_large("h");
  EXPECT_EQ(run("RENAME h g"), "OK");
  for (int i = 0; i < 5; ++i) run.expire_due(1000);
  expect_replies(run, {{"HLEN g", "300"}, {"HGET g f5", "\"v5\""}});
}

TEST_P(HashCommands, FieldsExpireOneByOne) {
  expect_replies(run, {{"HSET h a 1 b 2 c 3", "3"},
                       {"HPEXPIRE h 50 FIELDS 2 a x", "[1, -2]"},
                       {"HPEXPIRE h 90 FIELDS 1 b", "[1]"},
                       {"HPTTL h FIELDS 3 a b c", "[50, 90, -1]"}});
  run.now += 50;
  expect_replies(
      run, {{"HGET h a", "(nil)"}, {"HLEN h", "3"}, {"HGETALL h", "[\"b\", \"2\", \"c\", \"3\"]"}});
  run.expire_due(10);
  EXPECT_EQ(run.events(), std::vector<std::string>({"hexpired 4-0 h=a"}));
  EXPECT_EQ(run("HLEN h"), "2");
  EXPECT_EQ(element_rows(), 1U) << "the record for the next field";
  run.now += 1000;
  run.expire_due(10);
  EXPECT_EQ(run("HGETALL h"), "[\"c\", \"3\"]");
  EXPECT_EQ(element_rows(), 0U);
}

TEST_P(HashCommands, FieldsExpireBeforeRowsOfRemovedKeysGo) {
  make_large("large");
  expect_replies(run, {{"HSET h a 1 b 2", "2"}, {"HPEXPIRE h 50 FIELDS 1 a", "[1]"}});
  run("DEL large");
  run.now += 50;
  run.expire_due(10);
  EXPECT_EQ(run.events().front().substr(0, 8), "hexpired");
  EXPECT_EQ(run("HLEN h"), "1");
  for (int i = 0; i < 40; ++i) run.expire_due(10);
  EXPECT_EQ(element_rows(), 0U);
}

TEST_P(HashCommands, ThousandsOfFieldsExpireInSteps) {
  make_large("h");
  for (int i = 0; i < 300; ++i) run(fmt::format("HPEXPIRE h {} FIELDS 1 f{}", 10 + i % 7, i));
  run("RENAME h g");
  run.now += 100;
  run.expire_due(100);
  EXPECT_EQ(run("HLEN g"), "200");
  for (int i = 0; i < 5; ++i) run.expire_due(100);
  EXPECT_EQ(run("EXISTS g"), "0");
  EXPECT_EQ(element_rows(), 0U);
}

TEST_P(HashCommands, EachChangedFieldIsAnEvent) {
  run.run({"HSET", "h", "a", "1", "two words", "2 3"});
  EXPECT_EQ(run.events(),
            std::vector<std::string>({"hset 1-0 h=a 1", "hset 1-1 h=\"two words\" 2 3"}));
  EXPECT_EQ(run.event_batch()[0].kind->notify, NotifyClass::kHash);
  EXPECT_EQ(run.event_batch()[1].kind->notify, NotifyClass::kNone);
  run("HDEL h a nope");
  EXPECT_EQ(run.events(), std::vector<std::string>({"hdel 2-0 h=a"}));
}

TEST_P(HashCommands, ACommandNotifiesOnceOfEachKindOfEvent) {
  run("HSETEX h PX 10 FIELDS 2 a 1 b 2");
  run.now += 10;
  run("HSET h a 3 b 4");
  std::vector<std::string> told;
  std::vector<std::string> notified;
  for (const HistoryEvent& event : run.event_batch()) {
    told.emplace_back(event.kind->name);
    if (event.kind->notify != NotifyClass::kNone) notified.emplace_back(event.kind->name);
  }
  EXPECT_EQ(told, std::vector<std::string>({"hexpired", "hset", "hexpired", "hset"}));
  EXPECT_EQ(notified, std::vector<std::string>({"hexpired", "hset"}));
}

TEST_P(HashCommands, GiveRandomFields) {
  expect_replies(run, {{"HSET h a 1", "1"},
                       {"HRANDFIELD h", "\"a\""},
                       {"HRANDFIELD h 5 WITHVALUES", "[\"a\", \"1\"]"},
                       {"HRANDFIELD h -2", "[\"a\", \"a\"]"},
                       {"HRANDFIELD none -9223372036854775807", "[]"},
                       {"HRANDFIELD h -100000001",
                        "(error) ERR value is out of range, value must between -100000000 and "
                        "9223372036854775807"}});
  make_large("g");
  for (const int count : {1, 2, 200, 300}) {
    const Words fields = words(run(fmt::format("HRANDFIELD g {}", count)));
    EXPECT_EQ(fields.size(), static_cast<size_t>(count));
    std::set<std::string> different;
    for (const std::string& field : fields) {
      const size_t name = field.find('f');
      different.insert(field.substr(name, field.rfind('"') - name));
    }
    EXPECT_EQ(different.size(), fields.size());
  }
}

// Every operation on many hashes at once, compared with maps.
TEST_P(HashCommands, BehaveLikeMaps) {
  std::mt19937_64 random(1);
  std::map<std::string, std::map<std::string, std::string>> expected;
  for (int i = 0; i < 4000; ++i) {
    const std::string key = fmt::format("k{}", random() % 3);
    const std::string field = fmt::format("f{}", random() % 200);
    const std::string value(random() % 40, 'v');
    std::map<std::string, std::string>& hash = expected[key];
    switch (random() % 8) {
      case 0:
        ASSERT_EQ(run.run({"HDEL", key, field}), hash.erase(field) > 0 ? "1" : "0");
        break;
      case 1:
        if (random() % 100 != 0) break;
        run.run({"DEL", key});
        hash.clear();
        break;
      default:
        ASSERT_EQ(run.run({"HSET", key, field, value}), hash.contains(field) ? "0" : "1");
        hash[field] = value;
    }
    ASSERT_EQ(run.run({"HLEN", key}), std::to_string(hash.size()));
    const auto found = hash.find(field);
    ASSERT_EQ(run.run({"HGET", key, field}),
              found == hash.end() ? "(nil)" : "\"" + found->second + "\"");
    if (i % 50 == 0) run.expire_due(64);
  }
}

// After a failed step, reads find nothing, although the key was there before.
TEST(HashInAFailedTransaction, IsRenamedAndCopiedByTheNextOne) {
  uint64_t retries = 0;
  for (uint64_t step = 1; step <= 30; ++step) {
    MemoryStore store;
    CommandRunner run(store);
    run("HSETEX a PX 1000 FIELDS 1 f v");
    store.fail_change(step);
    EXPECT_EQ(run("RENAME a b"), "OK");
    store.fail_change(step);
    EXPECT_EQ(run("COPY b c"), "1");
    EXPECT_EQ(run("HGET c f"), "\"v\"");
    retries += run.retries;
  }
  EXPECT_GT(retries, 10U);
}

}  // namespace
}  // namespace kvorum::command::testing

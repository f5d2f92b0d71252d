// Databases: the same key in each of them is another key.
#include "state/database.h"

#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {
namespace {

class DatabaseCommands : public CommandTest {
 protected:
  // Runs a line in a database, as the server does.
  std::string in(uint32_t database, std::string_view line) {
    return run.run(in_database(database, words(line)));
  }
};
KVORUM_COMMAND_TESTS(DatabaseCommands);

TEST(QualifiedKeys, AreDifferentInEachDatabase) {
  const std::string marked(kDatabaseMarker);
  for (const std::string& key : {std::string("key"), std::string(), marked, marked + "12345"}) {
    for (uint32_t database : {0U, 1U, 15U}) {
      const std::string qualified = qualify(database, key);
      EXPECT_EQ(split_key(qualified).database, database);
      EXPECT_EQ(split_key(qualified).key, key);
      EXPECT_EQ(shown_key(qualified), key);
    }
  }
  EXPECT_EQ(qualify(0, "key"), "key");
}

TEST_P(DatabaseCommands, HoldTheirOwnKeys) {
  EXPECT_EQ(in(0, "SET k zero"), "OK");
  EXPECT_EQ(in(1, "SET k one"), "OK");
  EXPECT_EQ(in(1, "SET other x"), "OK");
  EXPECT_EQ(in(0, "GET k"), "\"zero\"");
  EXPECT_EQ(in(1, "GET k"), "\"one\"");
  EXPECT_EQ(in(2, "GET k"), "(nil)");
  EXPECT_EQ(in(0, "DBSIZE"), "1");
  EXPECT_EQ(in(1, "DBSIZE"), "2");
  EXPECT_EQ(in(1, "KEYS *"), "[\"k\", \"other\"]");
  EXPECT_EQ(in(0, "KEYS *"), "[\"k\"]");
  EXPECT_EQ(in(1, "SCAN 0"), "[\"0\", [\"other\", \"k\"]]");
  EXPECT_EQ(in(2, "RANDOMKEY"), "(nil)");
  EXPECT_EQ(in(0, "RANDOMKEY"), "\"k\"");
  EXPECT_EQ(in(1, "FLUSHDB"), "OK");
  EXPECT_EQ(in(1, "DBSIZE"), "0");
  EXPECT_EQ(in(0, "GET k"), "\"zero\"");
  EXPECT_EQ(in(1, "GET k"), "(nil)");
}

TEST_P(DatabaseCommands, FindKeysThatLookQualified) {
  for (uint32_t database : {0U, 1U}) {
    in(database, "SET a 1");
    const std::string marked = std::string(kDatabaseMarker) + "abcde";
    run.run(in_database(database, {"SET", marked, "1"}));
    EXPECT_EQ(in(database, "KEYS a*"), "[\"a\"]");
    EXPECT_EQ(run.run(in_database(database, {"KEYS", marked.substr(0, 2) + "*"})),
              "[\"\\x00dbabcde\"]");
    EXPECT_EQ(in(database, "DBSIZE"), "2");
  }
}

TEST_P(DatabaseCommands, ExchangeAndMoveKeys) {
  in(0, "SET a 0");
  in(1, "HSET h f v");
  EXPECT_EQ(in(0, "MOVE a 1"), "1");
  EXPECT_EQ(in(0, "MOVE a 1"), "0");
  EXPECT_EQ(in(0, "MOVE a 0"), "(error) ERR source and destination objects are the same");
  EXPECT_EQ(in(0, "MOVE a 16"), "(error) ERR DB index is out of range");
  EXPECT_EQ(in(1, "MOVE h 0"), "1");
  EXPECT_EQ(in(0, "HGETALL h"), "[\"f\", \"v\"]");
  EXPECT_EQ(in(0, "SWAPDB 0 1"), "OK");
  EXPECT_EQ(in(0, "GET a"), "\"0\"");
  EXPECT_EQ(in(1, "HGETALL h"), "[\"f\", \"v\"]");
  EXPECT_EQ(in(0, "DBSIZE"), "1");
  EXPECT_EQ(in(1, "COPY h h DB 3"), "1");
  EXPECT_EQ(in(3, "HGET h f"), "\"v\"");
  EXPECT_EQ(in(0, "SWAPDB 1 0"), "OK");
  EXPECT_EQ(in(1, "GET a"), "\"0\"");
}

TEST_P(DatabaseCommands, TellWhichNamesAreExchanged) {
  in(0, "SET a 0");
  in(1, "SET b 1");
  EXPECT_EQ(in(0, "SWAPDB 0 1"), "OK");
  const std::string a = qualify(1, "a");
  const std::string b = qualify(1, "b");
  EXPECT_EQ(run.events(), std::vector<std::string>({"swapdb 3-0 a", "swapdb 3-1 " + a,
                                                    "swapdb 3-2 b", "swapdb 3-3 " + b}));
  run.want_events = false;
  run.keep_history(0);
  in(0, "SWAPDB 0 1");
  in(0, "SET a 0");
  EXPECT_EQ(run.modified("a"), (EventId{5, 0})) << "revisions do not depend on who listens";
  EXPECT_EQ(in(0, "SWAPDB 3 4"), "OK");
  EXPECT_EQ(run.applied().revision, 5U) << "nothing was exchanged";
}

TEST_P(DatabaseCommands, EmptiedOnesAreRemovedInSteps) {
  for (int i = 0; i < 100; ++i) {
    in(0, fmt::format("SET k{} v", i));
    in(1, fmt::format("HSET h{} f v", i));
  }
  in(1, "HPEXPIRE h1 10 FIELDS 1 f");
  in(0, "PEXPIRE k1 10");
  EXPECT_EQ(in(0, "FLUSHDB"), "OK");
  EXPECT_EQ(run.events().size(), 100U);
  EXPECT_EQ(in(0, "SET k1 new"), "OK");
  EXPECT_EQ(in(0, "DBSIZE"), "1");
  EXPECT_EQ(in(1, "DBSIZE"), "100");
  run.now += 10;
  for (int i = 0; i < 12; ++i) run.expire_due(10);
  EXPECT_EQ(run.applied().key_count, 100U) << "one has expired, and one is new";
  EXPECT_EQ(in(1, "FLUSHDB"), "OK");
  for (int i = 0; i < 12; ++i) run.expire_due(10);
  EXPECT_EQ(run.applied().key_count, 1U);
  EXPECT_EQ(in(0, "GET k1"), "\"new\"");
  EXPECT_EQ(in(0, "FLUSHALL"), "OK");
  EXPECT_EQ(run.applied().key_count, 0U);
}

// The ids of changes must not jump, and a revision must have one, whatever waits for its removal.
TEST_P(DatabaseCommands, FlushallChangesOnlyWhatIsVisible) {
  run.keep_history(1 << 20);
  for (const uint32_t database : {0U, 1U}) in(database, "MSET a 1 b 2");
  EXPECT_EQ(in(1, "FLUSHDB"), "OK");
  const uint64_t before = run.applied().revision;
  EXPECT_EQ(run.exec({{"FLUSHALL"}, {"SET", "c", "3"}}), "[OK, OK]");
  EXPECT_EQ(run.events().size(), 3U);
  EXPECT_EQ(run.applied().revision, before + 1);
  EXPECT_EQ(in(0, "FLUSHDB"), "OK");
  for (int i = 0; i < 2; ++i) EXPECT_EQ(in(0, "FLUSHALL"), "OK");
  EXPECT_EQ(run.applied().revision, before + 2) << "there was nothing to change";
  EXPECT_EQ(in(0, "SET d 4"), "OK");
  EXPECT_EQ(run.history().size(), 4U + 2U + 3U + 1U + 1U);
}

TEST_P(DatabaseCommands, LargeOnesAreHiddenAtOnceAndRemovedLater) {
  Words all = {"SADD", "large"};
  for (int i = 0; i < 300; ++i) all.push_back(std::to_string(i));
  run.run(all);
  run.run(in_database(1, all));
  const std::string marked = std::string(kDatabaseMarker) + "key";
  run.run({"SET", marked, "1"});
  EXPECT_EQ(in(0, "FLUSHALL"), "OK");
  EXPECT_EQ(in(0, "DBSIZE"), "0");
  EXPECT_EQ(run.applied().key_count, 3U);
  EXPECT_EQ(in(0, "SET small 1"), "OK");
  for (int i = 0; i < 8; ++i) run.expire_due(100);
  EXPECT_EQ(run.applied().key_count, 1U);
  EXPECT_EQ(in(0, "FLUSHALL"), "OK");
  EXPECT_EQ(in(0, "SET small 1"), "OK");
  EXPECT_EQ(run.contents().find(kDatabaseMarker), std::string::npos) << "it begins anew";
}

TEST_P(DatabaseCommands, CanNameAsManyAsTheirBatchSays) {
  in(0, "SET a 1");
  run.work_limits.databases = 4;
  for (const char* line : {"MOVE a 4", "COPY a a DB 4", "SWAPDB 0 4", "SWAPDB 4 0"}) {
    EXPECT_EQ(in(0, line), "(error) ERR DB index is out of range") << line;
  }
  run.work_limits.databases = kDatabasesMax;
  EXPECT_EQ(in(0, "MOVE a 65536"), "(error) ERR DB index is out of range");
  EXPECT_EQ(in(0, "MOVE a 65535"), "1");
  EXPECT_EQ(in(65'535, "COPY a b DB 16"), "1");
  EXPECT_EQ(in(16, "KEYS *"), "[\"b\"]");
}

TEST_P(DatabaseCommands, FlushallReachesHighOnesInAnySpace) {
  run.work_limits.databases = 1000;
  Words large = {"SADD", "large"};
  for (int i = 0; i < 300; ++i) large.push_back(std::to_string(i));
  run.run(large);
  in(0, "SWAPDB 0 700");  // it gets space 0, which has no counts of its own
  in(800, "SET flushed 1");
  in(800, "FLUSHDB");
  for (const uint32_t database : {0U, 16U, 800U}) in(database, "SET a 1");
  EXPECT_EQ(in(0, "FLUSHALL"), "OK");
  EXPECT_EQ(run.events(), std::vector<std::string>({"del 8-0 a", "del 8-1 " + qualify(16, "a"),
                                                    "del 8-2 " + qualify(700, "large"),
                                                    "del 8-3 " + qualify(800, "a")}));
  for (const uint32_t database : {0U, 16U, 700U, 800U}) EXPECT_EQ(in(database, "KEYS *"), "[]");
  for (int i = 0; i < 20; ++i) run.expire_due(100);
  EXPECT_EQ(run.applied().key_count, 0U);
}

TEST_P(DatabaseCommands, KeysExpireInTheirDatabase) {
  in(1, "SET k v PX 5");
  in(0, "SET k v");
  run.now += 5;
  run.expire_due(5);
  EXPECT_EQ(in(0, "GET k"), "\"v\"");
  EXPECT_EQ(run.applied().key_count, 1U);
  EXPECT_EQ(in(1, "DBSIZE"), "0");
}

}  // namespace
}  // namespace kvorum::command::testing

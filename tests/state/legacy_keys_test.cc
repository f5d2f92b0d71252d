// Feature levels below that of databases, and what becomes of their keys when the level rises.
#include <gmock/gmock.h>

#include "base/feature_level.h"
#include "command/plain_keys.h"
#include "command/qualified_command.h"
#include "state/collection/due_work.h"
#include "state/database.h"
#include "tests/command/command_fixture.h"

namespace kvorum::command::testing {
namespace {

using namespace std::string_literals;
using ::testing::HasSubstr;

// A command as versions without databases log it.
std::string plain_batch(const Words& args) {
  BatchBuilder batch;
  batch.omit_key_form();
  batch.add(std::vector<std::string_view>(args.begin(), args.end()));
  return batch.take();
}

class LegacyKeys : public ::testing::TestWithParam<StoreKind> {
 protected:
  LegacyKeys() { set_level(FeatureLevel(0)); }

  // A store has one writer at a time, so the runner is replaced.
  void set_level(FeatureLevel level) {
    const UnixMillis now = runner_ ? runner_->now : 1'000'000;
    runner_.reset();
    store_.set_feature_level(level);
    runner_ = std::make_unique<CommandRunner>(store_.get());
    runner_->now = now;
  }
  std::string run(std::string_view line) { return runner_->run(words(line)); }
  std::string in(uint32_t database, const Words& args) {
    return runner_->run(in_database(database, args));
  }
  std::string as_old_member(const Words& args) {
    return readable(runner_->apply(plain_batch(args)).front());
  }
  static Words mset(const std::string& prefix, int keys) {
    Words args = {"MSET"};
    for (int i = 0; i < keys; ++i) args.insert(args.end(), {prefix + std::to_string(i), "v"});
    return args;
  }
  bool has_due_work() {
    const auto reader = store_.get().new_reader();
    const UnixMillis first = first_due(reader->begin());
    reader->end();
    return first != 0 && first <= runner_->now;
  }
  void finish_due_work() {
    for (int step = 0; step < 1000 && has_due_work(); ++step) runner_->expire_due(100);
    EXPECT_FALSE(has_due_work());
  }

  TestStore store_{GetParam()};
  std::unique_ptr<CommandRunner> runner_;
  const std::string in_database_1_ = "\0db\0\0\0\1key"s;
  const std::string in_database_16_ = "\0db\0\0\0\20key"s;
  // No version with 16 databases writes these.
  const Words strays_ = {"\0db"s, "\0dbx"s, "\0dbase-key"s, "\0db\0\0\0\0key"s, in_database_16_};
};
KVORUM_COMMAND_TESTS(LegacyKeys);

TEST_P(LegacyKeys, FlushingWritesNoRows) {
  for (const std::string flush : {"FLUSHALL", "FLUSHDB"}) {
    as_old_member(mset("key", 1001));
    as_old_member({"SET", in_database_1_, "v"});
    EXPECT_EQ(run(flush), "OK");
    EXPECT_THAT(runner_->contents(), ::testing::StartsWith("created:\nelements:\n"));
  }
}

TEST_P(LegacyKeys, NoWriteOfALaterLevelTakesEffect) {
  run("SET a 1");
  const std::string before = runner_->contents();
  EXPECT_THAT(run("HSET hash field value"), HasSubstr("needs feature level 4"));
  EXPECT_THAT(runner_->exec({words("COPY a b DB 1")}), HasSubstr("needs feature level 4"));
  // The row of SET says nothing of databases.
  EXPECT_THAT(in(1, words("SET a 1")), HasSubstr("needs feature level 4"));
  EXPECT_EQ(runner_->contents(), before);
  EXPECT_EQ(run("COPY a b DB 0"), "1");
}

TEST_P(LegacyKeys, AreStoredAndRecordedAsTheirReleaseDid) {
  runner_->keep_history(1 << 20);
  const Words set = {"SET", in_database_1_, in_database_1_};
  const Words qualified = in_database(0, set);
  runner_->apply(plain_batch(set));
  EXPECT_EQ(runner_->modified(in_database_1_), (EventId{1, 0}));
  EXPECT_EQ(runner_->history(), Words{"set 1-0 " + in_database_1_ + "=" + in_database_1_});
  EXPECT_EQ(runner_->event_batch()[0].key, qualified[1]);
}

TEST_P(LegacyKeys, StayInDatabase0WhenTheLevelRises) {
  Words keys = strays_;
  keys.insert(keys.end(), {in_database_1_, "\0db\0\0\0\0\0dbx"s, "\0db/\0/"s});
  for (const std::string& key : keys) as_old_member({"SET", key, key, "PX", "5000"});
  set_level(kLegacyKeysKept);
  // These were sent before the level rose.
  for (const std::string& key : keys) as_old_member({"APPEND", key, "!"});
  for (const std::string& key : keys) {
    EXPECT_EQ(in(1, {"SETNX", key, "other"}), "1");
    EXPECT_EQ(in(0, {"DELIFEQ", key, "other"}), "0");
    EXPECT_EQ(in(0, {"STRLEN", key}), std::to_string(key.size() + 1));
  }
  EXPECT_EQ(in(1, words("SETNX key other")), "1");
  EXPECT_EQ(run("DBSIZE"), "8");
  runner_->now += 5000;
  finish_due_work();
  EXPECT_EQ(run("DBSIZE"), "0");
  EXPECT_EQ(in(1, {"DBSIZE"}), "9");
}

TEST_P(LegacyKeys, ThatLevel5HidAreRepairedInStepsBetweenWrites) {
  for (const std::string& key : strays_) as_old_member({"SET", key, "old"});
  as_old_member({"SET", in_database_1_, "old"});
  as_old_member(mset("\0db\0\0\0\0many"s, 1500));
  as_old_member({"SET", "\0db-expires"s, "v", "PX", "10"});
  as_old_member({"SET", "\0dby"s, "v", "PX", "10"});
  set_level(FeatureLevel(5));
  in(2, mset("key", 2000));
  in(0, {"SET", strays_[1], "new"});
  runner_->now += 10;
  runner_->expire_due(10);
  EXPECT_EQ(in(0, {"GET", strays_[0]}), "(nil)");
  EXPECT_TRUE(has_due_work());

  set_level(kLegacyKeysKept);
  int steps = 0;
  for (; has_due_work() && steps < 1000; ++steps) {
    in(2, {"SET", "added" + std::to_string(steps), "v"});
    in(2, {"DEL", "key" + std::to_string(1999 - steps)});
    in(3, {"SET", std::to_string(steps), "v", "EX", "100"});
    runner_->expire_due(20);
  }
  EXPECT_GT(steps, 10);
  EXPECT_FALSE(has_due_work());
  for (const std::string& key : strays_) {
    EXPECT_EQ(in(0, {"GET", key}), key == strays_[1] ? "\"new\"" : "\"old\"");
  }
  EXPECT_EQ(run("DBSIZE"), "1505");
  EXPECT_EQ(in(1, {"DBSIZE"}), "1");
  EXPECT_EQ(in(2, {"DBSIZE"}), "2000");
  EXPECT_EQ(in(3, {"DBSIZE"}), std::to_string(steps));
}

TEST_P(LegacyKeys, AFlushDuringTheRepairRemovesEverything) {
  runner_->keep_history(1 << 20);
  as_old_member(mset("\0db\0\0\0\0many"s, 1100));
  as_old_member({"SET", in_database_1_, "v"});
  as_old_member({"SET", "\0dbase-key"s, "v"});
  set_level(FeatureLevel(5));
  set_level(kLegacyKeysKept);
  EXPECT_TRUE(has_due_work());
  EXPECT_EQ(run("FLUSHALL"), "OK");
  EXPECT_EQ(in(1, words("GET key")), "(nil)");
  finish_due_work();
  EXPECT_EQ(runner_->applied().key_count, 0U);
}

TEST_P(LegacyKeys, HighDatabasesWaitUntilTheRepairHasEmptiedThem) {
  as_old_member(mset("\0db\0\0\0\0many"s, 1100));
  as_old_member({"SET", in_database_16_, "old"});
  set_level(FeatureLevel(5));
  set_level(kManyDatabases);
  runner_->work_limits.databases = 32;
  run("SET a 1");
  EXPECT_THAT(in(16, words("SET key new")), HasSubstr("TRYAGAIN"));
  EXPECT_THAT(in(16, words("GET key")), HasSubstr("TRYAGAIN"));
  for (const char* line : {"MOVE a 16", "COPY a a DB 16", "SWAPDB 0 16"}) {
    EXPECT_THAT(run(line), HasSubstr("TRYAGAIN")) << line;
  }
  finish_due_work();
  EXPECT_EQ(in(16, words("SETNX key new")), "1");
  EXPECT_EQ(in(16, {"DBSIZE"}), "1");
  EXPECT_EQ(in(0, {"GET", in_database_16_}), "\"old\"");
}

TEST_P(LegacyKeys, ThatLookLikeKeysOfHighDatabasesStayPlainInTheHistory) {
  const auto is_plain = [this](uint64_t revision) {
    const auto reader = store_.get().new_reader();
    const Databases databases = Databases::read(reader->begin());
    reader->end();
    return databases.is_plain_event({revision, 0}, in_database_16_);
  };
  runner_->keep_history(1 << 20);
  as_old_member({"SET", in_database_16_, "old"});
  for (const FeatureLevel level : {FeatureLevel(5), kLegacyKeysKept, kManyDatabases}) {
    set_level(level);
    EXPECT_TRUE(is_plain(1));
  }
  in(16, words("SET key new"));
  EXPECT_FALSE(is_plain(runner_->applied().revision));
  run("FLUSHALL");
  EXPECT_TRUE(is_plain(1));
}

TEST(ShownCommand, HasNoQualifiedWordsAndKeepsValuesThatLookSo) {
  const Words sent = {"MSET", "key", qualify(3, "value"), qualify(3, "key"), "value"};
  for (const uint32_t database : {0U, 3U}) {
    const Words logged = in_database(database, sent);
    const std::vector<std::string_view> args(logged.begin(), logged.end());
    EXPECT_THAT(shown_command(*test_table().find(args), args), ::testing::ElementsAreArray(sent));
  }
}

}  // namespace
}  // namespace kvorum::command::testing

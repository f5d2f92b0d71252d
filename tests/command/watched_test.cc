#include "command/watched.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "command_fixture.h"
#include "state/database.h"
#include "state/removals.h"

namespace kvorum::command::testing {
namespace {

class WatchedTest : public CommandTest {
 protected:
  Watched watch_now(const std::string& key) {
    const auto reader = store_.get().new_reader();
    Keyspace keys(reader->begin(), run.now, 0);
    const WatchedView seen = watch(keys, key);
    reader->end();
    return {key, seen.modified, seen.since};
  }
  bool passes(const Watched& watched) {
    return run.exec({{"INCR", "ran"}}, {watched}) != "(nil array)";
  }
  // Lines may begin with the number of a database.
  void run_all(const std::vector<std::string>& lines) {
    for (const std::string& line : lines) {
      const bool elsewhere = line.starts_with("1 ");
      const Words args = words(elsewhere ? line.substr(2) : line);
      const std::string reply = run.run(elsewhere ? in_database(1, args) : args);
      EXPECT_FALSE(reply.starts_with("(error)")) << line << ": " << reply;
    }
  }
  void create(size_t count) { change("MSET", count); }
  void create_and_remove(size_t count) {
    create(count);
    change("DEL", count);
  }

 private:
  void change(const std::string& command, size_t count) {
    Words args = {command};
    for (size_t i = 0; i < count; ++i) {
      args.push_back(fmt::format("other:{}", i));
      if (command == "MSET") args.emplace_back("v");
    }
    run.run(args);
  }
};
KVORUM_COMMAND_TESTS(WatchedTest);

TEST_P(WatchedTest, AKeyThatHasComeAndGoneHasChanged) {
  const std::vector<std::vector<std::string>> visits = {
      {"SET k v", "DEL k"},
      {"SET k v", "GETDEL k"},
      {"RPUSH k v", "LPOP k"},
      {"HSET k f v", "HDEL k f"},
      {"SET k v", "EXPIRE k -1"},
      {"SET a v", "RENAME a k", "RENAME k a"},
      {"SET k v", "MOVE k 1", "1 DEL k"},
      {"SET k v", "FLUSHDB"},
      {"1 SET a v", "SET k v", "FLUSHDB"},
      {"SET k v", "FLUSHALL"},
      {"SET k v", "DEL k", "FLUSHALL", "FLUSHALL"},
      {"SET k v", "SWAPDB 0 1", "1 DEL k"},
  };
  for (const std::vector<std::string>& visit : visits) {
    const Watched watched = watch_now("k");
    ASSERT_EQ(watched.modified, EventId{});
    run_all(visit);
    EXPECT_FALSE(passes(watched)) << fmt::format("{}", fmt::join(visit, "; "));
    EXPECT_TRUE(passes(watch_now("k"))) << fmt::format("{}", fmt::join(visit, "; "));
  }
}

TEST_P(WatchedTest, WhatHappensToOtherKeysChangesNothing) {
  run_all({"SET k v", "DEL k"});
  const Watched watched = watch_now("k");
  run_all({"DEL k", "SET a v", "DEL a", "1 SET k v", "1 DEL k", "SET a v", "SWAPDB 0 1", "SET b v",
           "FLUSHDB", "FLUSHALL"});
  create_and_remove(5000);
  EXPECT_TRUE(passes(watched));
}

TEST_P(WatchedTest, AKeyThatHasComeAndExpiredHasChanged) {
  const Watched watched = watch_now("k");
  run("SET k v PX 10");
  run.now += 20;
  EXPECT_FALSE(passes(watched));
  const Watched when_due = watch_now("k");
  run.expire_due(10);
  EXPECT_FALSE(passes(watched));
  EXPECT_TRUE(passes(when_due));
}

TEST_P(WatchedTest, SeesRemovalsOfItsOwnEntry) {
  const std::vector<Watched> watched = {watch_now("k")};
  BatchBuilder batch;
  batch.add_transaction({}, std::vector<Words>{{"SET", "k", "v"}, {"DEL", "k"}});
  batch.add_transaction(watched, std::vector<Words>{{"INCR", "ran"}});
  run.apply(batch.take());
  EXPECT_EQ(run("GET ran"), "(nil)");
}

TEST_P(WatchedTest, AKeyThatWasSwappedAwayAndBackHasChanged) {
  run_all({"SET here v", "1 SET there v"});
  const std::vector<Watched> watched = {watch_now("here"), watch_now("there"), watch_now("nowhere"),
                                        watch_now(qualify(2, "here"))};
  run_all({"SWAPDB 0 1", "SWAPDB 0 1"});
  EXPECT_FALSE(passes(watched[0]));
  EXPECT_FALSE(passes(watched[1]));
  EXPECT_TRUE(passes(watched[2]));
  EXPECT_TRUE(passes(watched[3]));
}

TEST_P(WatchedTest, AFlushOfManyKeysConcernsOnlyItsDatabaseAndEarlierWatches) {
  const Watched watched = watch_now("other:7");
  const Watched elsewhere = watch_now(qualify(1, "other:7"));
  create(2000);
  const Watched later = watch_now("k");
  run("FLUSHDB");
  EXPECT_FALSE(passes(watched));
  EXPECT_TRUE(passes(elsewhere));
  EXPECT_TRUE(passes(later));
}

TEST_P(WatchedTest, AFlushForgetsNoRemovalUnnoticed) {
  const Watched watched = watch_now("k");
  run_all({"SET k v", "DEL k"});
  create_and_remove(2 * Removals::kKeptByFlush);
  const Watched later = watch_now("k");
  run("FLUSHALL");
  EXPECT_FALSE(passes(watched));
  EXPECT_TRUE(passes(later));
}

TEST_P(WatchedTest, BelowItsLevelNothingIsRecorded) {
  store_.set_feature_level(first_level_with(&FeatureLevel::has_exact_watch).previous());
  const Watched watched = watch_now("k");
  run_all({"SET k v", "DEL k"});
  EXPECT_EQ(watched.since, std::nullopt);
  EXPECT_TRUE(passes(watched));
  EXPECT_NE(run.contents().find("\nremovals:\n"), std::string::npos);
}

using WatchedAtLengthTest = WatchedTest;
KVORUM_COSTLY_COMMAND_TESTS(WatchedAtLengthTest);

TEST_P(WatchedAtLengthTest, TheRecordForgetsNoRemovalUnnoticed) {
  // The second count is more than an entry keeps in memory.
  for (const size_t count : {Removals::kCapacity + 100, 2 * Removals::kCapacity + 1000}) {
    run("SET stays v");
    const Watched watched = watch_now("k");
    const Watched existing = watch_now("stays");
    run_all({"SET k v", "DEL k"});
    create_and_remove(count);
    EXPECT_FALSE(passes(watched)) << count;
    EXPECT_TRUE(passes(existing)) << count;
    const Watched later = watch_now("k");
    create_and_remove(100);
    EXPECT_TRUE(passes(later)) << count;
  }
}

}  // namespace
}  // namespace kvorum::command::testing

// The history has the same events however commands are batched, and the same bytes however entries
// are divided into transactions.
#include "base/feature_level.h"
#include "state/history_recorder.h"
#include "tests/base/sanitized.h"
#include "tests/command/command_fixture.h"
#include "tests/command/memory_store.h"
#include "tests/command/random_commands.h"

namespace kvorum::command::testing {

// Entries of all kinds, while the history policy changes.
std::vector<raft::Entry> random_log(uint64_t seed) {
  const std::vector<Words> commands = random_commands(seed, 3000);
  std::vector<raft::Entry> log;
  BatchBuilder batch;
  uint64_t index = 0;
  UnixMillis stamp = 1'700'000'000'000;
  for (size_t i = 0; i < commands.size(); ++i) {
    batch.add(std::vector<std::string_view>(commands[i].begin(), commands[i].end()));
    if (i % 17 == 16) {
      batch.add_transaction({}, std::vector<Words>{commands[i], {"FLUSHALL"}, commands[i - 1]});
    }
    if (i % 37 == 36) batch.add_expire_due(i % 5);
    if (i % 101 == 50) batch.add_history_policy(i % 4 * 1500, i % 3 * 20);
    if (i % 7 != 0 && i % 11 != 0) continue;
    raft::Entry entry;
    entry.id = {raft::Term(1), raft::Index(++index)};
    entry.kind = raft::EntryKind::kCommands;
    entry.stamp = stamp;
    entry.data = batch.take();
    log.push_back(std::move(entry));
    stamp += i % 4;
  }
  return log;
}

// Executes `chunk` entries per transaction, some transactions twice, and returns the contents of
// the store.
std::string execute_in_chunks(storage::Store& store, const std::vector<raft::Entry>& log,
                              size_t chunk) {
  Executor executor(test_table());
  auto writer = store.new_writer();
  EventBatch events;
  for (size_t begin = 0; begin < log.size(); begin += chunk) {
    const size_t end = std::min(begin + chunk, log.size());
    for (bool again = begin % 5 == 0;; again = false) {
      storage::Transaction& transaction = writer->begin();
      for (size_t i = begin; i < end; ++i) {
        EXPECT_EQ(
            executor.execute(log[i], transaction, i % 2 == 0 ? &events : nullptr, {}, nullptr),
            Executed::kDone);
      }
      if (!again) {
        EXPECT_TRUE(transaction.commit());
        break;
      }
      transaction.rollback();
    }
  }
  CommandRunner run(store);
  return run.history_bytes() + run.contents();
}

TEST(HistoryDeterminism, TransactionsDoNotShowInTheHistory) {
  for (uint64_t seed = 1; seed <= (full_size() ? 4 : 1); ++seed) {
    const std::vector<raft::Entry> log = random_log(seed);
    MemoryStore one_by_one;
    set_feature_level(one_by_one, kFeatureLevelMax);
    const std::string expected = execute_in_chunks(one_by_one, log, 1);
    EXPECT_NE(CommandRunner(one_by_one).history().size(), 0U) << seed;
    for (StoreKind kind : {StoreKind::kMemory, StoreKind::kWiredTiger}) {
      for (size_t chunk : {2U, 13U, 100'000U}) {
        TestStore store(kind);
        EXPECT_TRUE(execute_in_chunks(store.get(), log, chunk) == expected)
            << "seed " << seed << ", " << chunk << " entries a transaction";
      }
    }
  }
}

// How commands are batched affects rows, but not events.
TEST(HistoryDeterminism, BatchingDoesNotShowInTheEvents) {
  const std::vector<Words> commands = random_commands(9, 1000);
  std::vector<std::string> expected;
  for (size_t size : {1U, 10U, 1000U}) {
    MemoryStore store;
    CommandRunner run(store);
    run.keep_history(1 << 30);
    BatchBuilder batch;
    for (const Words& command : commands) {
      batch.add(std::vector<std::string_view>(command.begin(), command.end()));
      if (batch.items() == size) run.apply(batch.take());
    }
    if (expected.empty()) expected = run.history();
    EXPECT_EQ(run.history(), expected);
  }
  EXPECT_GT(expected.size(), 500U);
}

}  // namespace kvorum::command::testing

// A writer, readers, checkpoints and backups at the same time, and operations that the engine
// refuses.
#include <atomic>
#include <random>
#include <thread>

#include "store_testing.h"
#include "tests/base/sanitized.h"

namespace kvorum::storage {
namespace {

// Every transaction moves an amount from one account to another, so the sum is the same in every
// view. The stored revision is the number of transactions.
constexpr int kAccounts = 200;
constexpr int64_t kEach = 1000;

std::string account(uint64_t number) {
  return fmt::format("account:{:03}", number % kAccounts);
}

int64_t balance(View& view, const std::string& key) {
  auto record = view.get(key);
  CHECK(record);
  return std::stoll(std::string(record->value));
}

void fill_pairs(Writer& writer) {
  Transaction& transaction = writer.begin();
  for (uint64_t i = 0; i < kAccounts; ++i) {
    transaction.put(account(i), made_at(1, static_cast<uint32_t>(i)), std::to_string(kEach));
  }
  transaction.set_applied(entry(1), 1, 1);
  CHECK(transaction.commit());
}

// False if the engine wants the transaction to be repeated.
bool move(Writer& writer, uint64_t revision, std::mt19937_64& random) {
  const std::string from = account(random());
  const std::string to = account(random());
  const int64_t amount = static_cast<int64_t>(random() % 50);
  Transaction& transaction = revision % 3 == 0 ? writer.begin() : writer.begin_brief();
  auto change = [&](const std::string& key, int64_t by) {
    auto record = transaction.get(key);
    if (!record) {
      CHECK(transaction.failed());
      return;
    }
    KeyHeader header = record->header;
    header.modified = {revision, 0};
    header.deadline = revision % 7 == 0 ? revision : 0;
    transaction.put(key, header, std::to_string(std::stoll(std::string(record->value)) + by));
  };
  change(from, -amount);
  change(to, amount);
  append_row(transaction, {revision, 0}, std::string(revision % 100, 'h'));
  if (revision > 50) trim_rows(transaction, 1);
  transaction.set_applied(entry(revision), revision, revision);
  return transaction.commit();
}

void expect_sum(View& view) {
  expect_history_matches(view);
  int64_t sum = 0;
  for (const auto& [key, value] : contents(view)) sum += std::stoll(value);
  EXPECT_EQ(sum, kAccounts * kEach);
}

// A short view is lost if a checkpoint comes before its first read from the engine. The next is
// not.
View& begin_with_engine(Reader& reader) {
  View& view = reader.begin();
  history_after(view);
  history_before(view);
  contents(view);
  if (reader.consistent()) return view;
  reader.end();
  return reader.begin();
}

TEST(StoreThreads, TellAReaderThatACheckpointHasCutItsWalkShort) {
  StoreFolder folder;
  auto store = open_store(folder.path());
  auto writer = store->new_writer();
  fill_pairs(*writer);
  std::mt19937_64 random(1);
  ASSERT_TRUE(move(*writer, 2, random));
  auto reader = store->new_reader();
  View& view = reader->begin();
  ASSERT_TRUE(move(*writer, 3, random));
  ASSERT_TRUE(store->checkpoint());
  EXPECT_EQ(history_after(view).size(), 1u);
  EXPECT_TRUE(history_before(view).empty());
  EXPECT_FALSE(reader->consistent());
  reader->end();
  expect_sum(reader->begin());
  reader->end();
}

TEST(StoreThreads, ShowEveryReaderWholeTransactionsOnly) {
  const auto transactions = static_cast<uint64_t>(scaled(3000, 3000, 1000));
  StoreFolder folder;
  auto store = open_store(folder.path());
  fill_pairs(*store->new_writer());
  std::atomic<bool> writing{true};
  std::atomic<uint64_t> published{1};
  std::thread writes([&] {
    auto writer = store->new_writer();
    std::mt19937_64 random(1);
    for (uint64_t revision = 2; revision <= transactions; ++revision) {
      CHECK(move(*writer, revision, random));
      published.store(revision);
    }
    writing.store(false);
  });
  auto read = [&](uint64_t seed) {
    auto reader = store->new_reader();
    std::mt19937_64 random(seed);
    uint64_t last = 0;
    do {
      const uint64_t least = published.load();
      View& view = begin_with_engine(*reader);
      const uint64_t revision = view.applied_state().revision;
      EXPECT_GE(revision, least);  // a view taken later contains what was committed before
      EXPECT_GE(revision, last);
      last = revision;
      expect_sum(view);
      const std::string key = account(random());
      EXPECT_EQ(balance(view, key), balance(view, key));
      EXPECT_EQ(view.applied_state().revision, revision);
      EXPECT_TRUE(reader->consistent());
      reader->end();
    } while (writing.load());
  };
  std::thread reads1(read, 11);
  std::thread reads2(read, 12);
  std::thread checkpoints([&] {
    int backups = 0;
    do {
      const uint64_t least = published.load();
      auto contained = store->checkpoint();
      ASSERT_TRUE(contained);
      EXPECT_GE(contained->revision, least);
      if (backups < 3) {
        const std::string copy = folder.path(fmt::format("backup{}", backups++));
        ASSERT_TRUE(store->backup(copy));
        auto opened = open_store(copy);
        EXPECT_GE(opened->applied_state().revision, contained->revision);
        auto reader = opened->new_reader();
        View& view = reader->begin();
        expect_sum(view);
        expect_indexes_match(view);
        reader->end();
      }
      EXPECT_GT(store->stats().file_bytes, 0u);
    } while (writing.load());
  });
  writes.join();
  reads1.join();
  reads2.join();
  checkpoints.join();
  EXPECT_EQ(store->applied_state().revision, transactions);
  EXPECT_GT(store->stats().checkpoints, 0u);
}

// Makes the engine refuse an operation now and then, as it does when its cache is full.
// The store is never closed, because the engine would refuse its own updates then.
[[noreturn]] void write_while_refused(const StoreFolder& folder) {
  // With so little memory, each transaction is written back and evicted.
  auto store = open_store(folder.path(), 1 << 20, "debug_mode=(rollback_error=7)");
  auto writer = store->new_writer();
  for (uint64_t revision = 2; revision <= 500; ++revision) {
    std::mt19937_64 random(revision);
    CHECK(move(*writer, revision, random));
  }
  auto reader = store->new_long_reader();
  View& view = reader->begin();
  expect_sum(view);
  EXPECT_EQ(view.applied_state().revision, 500U);
  expect_indexes_match(view);
  std::_Exit(testing::Test::HasFailure() ? 1 : 0);
}

TEST(StoreThreadsDeathTest, RepeatAStepOfAWriteBackThatTheEngineRefuses) {
  StoreFolder folder;
  fill_pairs(*open_store(folder.path())->new_writer());
  EXPECT_EXIT(write_while_refused(folder), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace kvorum::storage

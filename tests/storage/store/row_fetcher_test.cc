#include "storage/store/row_fetcher.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

namespace kvorum::storage {
namespace {

// Counts the lookups of each key, which is one byte. No lookup ends before `together` have begun.
struct CountedLookups {
  std::array<std::atomic<int>, 64> of_key{};
  std::atomic<size_t> begun{0};
  size_t together = 0;
};

class LookupCounter final : public BackingReader {
 public:
  explicit LookupCounter(CountedLookups& lookups) : lookups_(lookups) {}
  void begin() override {}
  void end() override {}
  bool renewed() const override { return false; }
  bool in_the_way() const override { return false; }
  std::optional<std::string_view> find(Table, std::string_view key) override {
    for (++lookups_.begun; lookups_.begun < lookups_.together;) std::this_thread::yield();
    ++lookups_.of_key.at(static_cast<size_t>(key[0] - '0'));
    return std::nullopt;
  }
  std::unique_ptr<BackingCursor> walk(Table, Direction, std::string_view) override { return {}; }
  std::optional<std::string> random_key() override { return std::nullopt; }

 private:
  CountedLookups& lookups_;
};

class RowFetcherTest : public testing::Test {
 protected:
  void fetch(size_t count, bool disk_was_read) {
    std::vector<std::string> keys(count);
    for (size_t i = 0; i < count; ++i) keys[i].push_back(static_cast<char>('0' + i));
    if (disk_was_read) ++blocks_;
    fetcher_.fetch(std::vector<std::string_view>(keys.begin(), keys.end()));
  }
  void read_disk_a_few_times() {
    for (uint64_t i = 1; i < RowFetcher::kCallsWithReadsMin; ++i) fetch(16, true);
  }

  CountedLookups lookups_;
  uint64_t blocks_ = 0;
  RowFetcher fetcher_{[this] { return std::make_unique<LookupCounter>(lookups_); },
                      [this] { return blocks_; }};
};

TEST_F(RowFetcherTest, DoesNothingWhileTheDiskIsReadOnlyOccasionally) {
  for (int round = 0; round < 10; ++round) {
    read_disk_a_few_times();
    fetch(16, false);
  }
  EXPECT_EQ(lookups_.begun, 0U);
}

TEST_F(RowFetcherTest, LooksUpOnAllThreadsAtOnceUntilTheDiskIsNoLongerRead) {
  lookups_.together = RowFetcher::kThreads;
  read_disk_a_few_times();
  fetch(16, true);
  fetch(16, false);
  EXPECT_EQ(lookups_.begun, 16U);
}

TEST_F(RowFetcherTest, HasLookedUpEachKeyOnceWhenItReturns) {
  read_disk_a_few_times();
  for (size_t count = 2; count <= lookups_.of_key.size(); ++count) {
    fetch(count, true);
    for (size_t i = 0; i < count; ++i) ASSERT_EQ(lookups_.of_key[i].exchange(0), 1);
  }
}

}  // namespace
}  // namespace kvorum::storage

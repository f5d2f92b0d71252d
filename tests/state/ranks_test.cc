// Positions in an ordered table, compared with a map.
#include "state/collection/ranks.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "base/bytes.h"
#include "tests/base/sanitized.h"
#include "tests/command/memory_store.h"

namespace kvorum::command::testing {
namespace {

uint64_t elements_of(std::string_view value) {
  return ByteReader(value).varint();
}

struct RanksCase {
  uint64_t elements_usual;
  char upper_groups;
};

class RanksTest : public ::testing::TestWithParam<RanksCase> {
 protected:
  RanksTest() { keys_.begin(1, false); }

  void set(uint64_t number, uint64_t elements) {
    std::string key;
    ByteWriter(key).u64_be(number);
    const auto old = rows_.find(key);
    const uint64_t before = old == rows_.end() ? 0 : old->second;
    total_ += elements - before;
    if (elements == 0) {
      if (before == 0) return;
      rows_.erase(key);
      body_.erase('s', key);
    } else {
      rows_[key] = elements;
      std::string value;
      ByteWriter(value).varint(elements);
      body_.put('s', key, value);
    }
    ranks_.changed(key, static_cast<int64_t>(elements - before), total_);
  }
  // Looks at every `step`-th row.
  void compare(uint64_t step = 1) {
    uint64_t before = 0;
    uint64_t number = 0;
    for (const auto& [key, elements] : rows_) {
      if (number++ % step != 0) {
        before += elements;
        continue;
      }
      ASSERT_EQ(ranks_.before(key), before);
      const uint64_t offset = elements - 1;
      const std::optional<Ranks::Position> position = ranks_.at(before + offset);
      ASSERT_TRUE(position);
      ASSERT_EQ(position->key, key);
      ASSERT_EQ(position->offset, offset);
      before += elements;
    }
    EXPECT_FALSE(ranks_.at(before));
  }

  MemoryStore store_;
  std::unique_ptr<storage::Writer> writer_ = store_.new_writer();
  HistoryRecorder history_;
  Keyspace keys_{writer_->begin(), 1, 1, 1 << 20, nullptr, history_};
  Body body_{keys_, {1, 0}};
  // The store counts rows that have one element each.
  Ranks ranks_{body_,
               {'s', 'r', GetParam().elements_usual == 1 ? nullptr : elements_of,
                GetParam().elements_usual, GetParam().upper_groups}};
  std::map<std::string, uint64_t> rows_;
  uint64_t total_ = 0;
};

TEST_P(RanksTest, KnowEveryPosition) {
  std::mt19937_64 random(1);
  for (int round = 0; round < scaled(6, 3, 3); ++round) {
    const bool shrinks = round % 3 == 2;
    for (int i = 0; i < 1500; ++i) {
      set(random() % 3000,
          shrinks && random() % 8 != 0 ? 0 : 1 + random() % GetParam().elements_usual);
    }
    compare(full_size() ? 1 : 7);
  }
}

TEST_P(RanksTest, CanBeMadeAtOnce) {
  // An upper group is divided at 32,768 times the usual elements of a row.
  const bool divides = GetParam().upper_groups != 0 && GetParam().elements_usual == 1;
  const uint64_t rows = full_size() ? 80'000 : divides ? 40'000 : 5000;
  for (uint64_t number = 0; number < rows; ++number) {
    std::string key;
    ByteWriter(key).u64_be(2 * number);
    rows_[key] = 1;
    body_.put('s', key, std::string(1, 1));
  }
  total_ = rows_.size();
  ranks_.changed({}, rows, total_);
  compare(997);
  // Many new rows in one place, and none left in another one.
  for (uint64_t number = 0; number < rows / 2; ++number) set(number, number % 2);
  for (uint64_t number = rows; number < 2 * rows; number += 2) set(number, 0);
  compare(997);
}

INSTANTIATE_TEST_SUITE_P(RowsWithElements, RanksTest,
                         ::testing::Values(RanksCase{1, 0}, RanksCase{5, 0}, RanksCase{1, 'q'},
                                           RanksCase{5, 'q'}));

}  // namespace
}  // namespace kvorum::command::testing

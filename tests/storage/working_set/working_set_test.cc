// What the working set costs: rows written and read, and memory.
#include <numeric>
#include <random>
#include <vector>

#include "tests/storage/working_set/working_set_fixture.h"

namespace kvorum::storage {
namespace {

constexpr uint64_t kMiB = 1 << 20;

std::string numbered(int number) {
  return fmt::format("row{:08}", number);
}

void put_rows(Transaction& transaction, int first, int end, size_t value_bytes) {
  const std::string value(value_bytes, 'v');
  for (int i = first; i < end; ++i) transaction.put_element(numbered(i), value);
}

TEST_F(WorkingSetTest, WritesARowAndItsIndexRowsOnceHoweverOftenItChanged) {
  open(kMiB);
  for (uint64_t i = 1; i <= 1000; ++i) {
    write([i](Transaction& t) {
      t.put("k", {.modified = {i, 0}, .created = {1, 0}, .deadline = i}, "v");
    });
  }
  write_back_and_tidy();
  EXPECT_EQ(backing_.rows_written(), 3U);
  write_back_and_tidy();
  EXPECT_EQ(backing_.rows_written(), 3U);
}

TEST_F(WorkingSetTest, NeverWritesWhatCameAndWent) {
  open(kMiB);
  write([](Transaction& t) { t.put("job", made_at(1, 0, 5), "v"); });
  write([](Transaction& t) { t.erase("job"); });
  EXPECT_EQ(set_->unwritten().bytes, 0U);
  write_back_and_tidy();
  EXPECT_EQ(backing_.rows_written(), 0U);
}

TEST_F(WorkingSetTest, LoadsABlockAndNotAWholeCollection) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 10'000, 8); });
  write_back_and_tidy();
  open(64 * kMiB);
  for (int round = 0; round < 3; ++round) {
    EXPECT_TRUE(reader_->begin().element(numbered(5000 + round)));
    reader_->end();
  }
  EXPECT_LT(backing_.rows_read(), 100U);
  const uint64_t read = backing_.rows_read();
  EXPECT_TRUE(reader_->begin().element(numbered(5010)));
  reader_->end();
  EXPECT_EQ(backing_.rows_read(), read);
}

TEST_F(WorkingSetTest, AViewStepsOverNoMoreRemovedRowsThanItsLimit) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 5000, 8); });
  write_back_and_tidy();
  open(0);  // memory forgets that the gap is empty
  write([](Transaction& t) {
    for (int i = 0; i < 4999; ++i) t.erase_element(numbered(i));
  });
  while (set_->tidy()) {
  }
  const auto first_row = [this](uint64_t limit) {
    std::string first;
    reader_->limit_removed_rows(limit);
    reader_->begin().for_each_element("row", [&first](std::string_view key, std::string_view) {
      first = key;
      return false;
    });
    reader_->end();
    return first;
  };
  const uint64_t read = backing_.rows_read();
  EXPECT_EQ(first_row(100), "");
  EXPECT_LT(backing_.rows_read() - read, 200U);
  EXPECT_EQ(reader_->limit_removed_rows(0), 0U);
  EXPECT_EQ(first_row(6000), numbered(4999));
  EXPECT_GT(reader_->limit_removed_rows(0), 0U);
}

// The backing keeps the rows that were popped until the next write-back.
TEST_F(WorkingSetTest, PopsFromAStoredQueueInLinearTime) {
  constexpr int kRows = 5000;
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, kRows, 8); });
  write_back_and_tidy();
  open(64 * kMiB);
  const auto pop = [this](bool front, int expected) {
    write([&](Transaction& t) {
      const auto take = [&](std::string_view key, std::string_view) {
        EXPECT_EQ(key, numbered(expected));
        t.erase_element(key);
        return false;
      };
      front ? t.for_each_element("row", take) : t.for_each_element_back("rox", take);
    });
  };
  for (int i = 0; i < kRows / 2; ++i) {
    pop(true, i);
    pop(false, kRows - 1 - i);
  }
  EXPECT_LT(backing_.rows_read(), 2U * kRows);
}

// They take no memory, but the write-back has to remove each row.
TEST_F(WorkingSetTest, CountsTheStoredRowsOfAnErasedRangeAsBacklog) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 1000, 10); });
  write_back_and_tidy();
  set_->limit_unwritten_rows(1000);
  write([](Transaction& t) { t.erase_elements(numbered(0), numbered(899)); });
  EXPECT_TRUE(set_->is_behind());
  write_back_and_tidy();
  EXPECT_FALSE(set_->is_behind());
}

TEST_F(WorkingSetTest, StaysWithinItsBudgetAndKeepsWhatIsUsed) {
  open(kMiB);
  write([](Transaction& t) { t.put_element("hot", "v"); });
  for (int first = 0; first < 40'000; first += 100) {
    write([first](Transaction& t) { put_rows(t, first, first + 100, 200); });
    if (set_->wants_write_back()) set_->write_back(backing_);
    ASSERT_LE(set_->bytes(), kMiB);
    const uint64_t read = backing_.rows_read();
    EXPECT_TRUE(reader_->begin().element("hot"));
    reader_->end();
    ASSERT_EQ(backing_.rows_read(), read);
  }
}

TEST_F(WorkingSetTest, CountsRowsInMemoryWhileTheyChange) {
  constexpr int kRows = 60'000;
  open(64 * kMiB);
  std::vector<int> present(kRows);
  std::iota(present.begin(), present.end(), 0);
  std::mt19937 random(1);
  const auto draw = [&] { return random() % present.size(); };
  const auto check = [&](View& view) {
    const size_t first = draw();
    const size_t skipped = draw() % (present.size() - first);
    const std::string end = numbered(present[first + skipped]);
    ASSERT_EQ(view.count_elements_in_memory(numbered(present[first]), end), skipped);
    ASSERT_EQ(view.element_after_in_memory(numbered(present[first]), skipped), end);
  };
  write([](Transaction& t) {
    t.erase_all();
    put_rows(t, 0, kRows, 1);
  });
  for (int round = 0; round < 100 && !HasFailure(); ++round) {
    write([&](Transaction& t) {
      check(t);
      const size_t first = draw();
      const size_t end = std::min(present.size(), first + random() % 900);
      for (size_t i = first; i < end; ++i) t.erase_element(numbered(present[i]));
      const auto at = present.erase(present.begin() + static_cast<ptrdiff_t>(first),
                                    present.begin() + static_cast<ptrdiff_t>(end));
      check(t);
      if (at == present.end() || at == present.begin() || *at - *(at - 1) == 1) return;
      t.put_element(numbered(*at - 1), "back");
      present.insert(at, *at - 1);
    });
    check(reader_->begin());
    reader_->end();
  }
}

TEST_F(WorkingSetTest, FreesOldVersionsOnceNoViewHasThem) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 100, 10'000); });
  View& view = reader_->begin();
  for (size_t round = 1; round <= 20; ++round) {
    write([round](Transaction& t) { put_rows(t, 0, 100, 10'000 + round); });
  }
  EXPECT_EQ(view.element(numbered(7))->size(), 10'000U);
  EXPECT_LT(set_->bytes(), 5 * kMiB / 2);
  reader_->end();
  write([](Transaction&) {});
  EXPECT_LT(set_->bytes(), 5 * kMiB / 4);
}

TEST_F(WorkingSetTest, PrefersBriefTransactionsOnlyWithoutViewsAndMisses) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 20'000, 100); });
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(writer_->prefers_brief());
    for (int i = 0; i < 100; ++i) write([](Transaction&) {});
    EXPECT_TRUE(writer_->prefers_brief());
    reader_->begin();
    reader_->end();
  }
  for (int i = 0; i < 100; ++i) write([](Transaction&) {});
  write([](Transaction& t) { EXPECT_FALSE(t.get("not in memory")); });
  EXPECT_FALSE(writer_->prefers_brief());
}

TEST_F(WorkingSetTest, KeepsWhatAViewHasThroughABriefTransaction) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 1000, 1000); });
  View& view = reader_->begin();
  write([](Transaction& t) { put_rows(t, 0, 500, 1001); });
  Transaction& transaction = writer_->begin_brief();
  put_rows(transaction, 0, 1000, 1002);
  ASSERT_TRUE(transaction.commit());
  for (const int row : {7, 707}) EXPECT_EQ(view.element(numbered(row))->size(), 1000U);
  reader_->end();
  EXPECT_EQ(reader_->begin().element(numbered(707))->size(), 1002U);
  reader_->end();
}

TEST_F(WorkingSetTest, OverwritesARowInPlaceOnlyIfNobodyNeedsItsValue) {
  open(64 * kMiB);
  set_->pass_changes_to([](std::unique_ptr<ChangeSet>) {});
  write([](Transaction& t) { t.put_element("row", "0"); });
  const auto stays_in_place = [](Transaction& transaction, std::string_view value) {
    const auto address = [&] {
      return reinterpret_cast<uintptr_t>(transaction.element("row")->data());
    };
    const uintptr_t before = address();
    transaction.put_element("row", value);
    const bool stayed = address() == before;
    EXPECT_EQ(transaction.element("row"), value);
    EXPECT_TRUE(transaction.commit());
    return stayed;
  };
  EXPECT_TRUE(stays_in_place(writer_->begin_brief(), "1"));
  EXPECT_FALSE(stays_in_place(writer_->begin(), "2"));
  View& view = reader_->begin();
  EXPECT_FALSE(stays_in_place(writer_->begin_brief(), "3"));
  EXPECT_TRUE(stays_in_place(writer_->begin_brief(), "4"));
  EXPECT_EQ(view.element("row"), "2");
  reader_->end();
  set_->cut_changes();
  EXPECT_FALSE(stays_in_place(writer_->begin_brief(), "5"));
  set_->pass_changes_to({});
  EXPECT_FALSE(stays_in_place(writer_->begin_brief(), "6"));
  write_back_and_tidy();
  EXPECT_FALSE(stays_in_place(writer_->begin_brief(), "7"));
  EXPECT_TRUE(stays_in_place(writer_->begin_brief(), "8"));
  write_back_and_tidy();
  open(64 * kMiB);
  write([](Transaction& t) { EXPECT_EQ(t.element("row"), "8"); });
}

TEST_F(WorkingSetTest, FetchesTheExpectedKeysThatAreMissingOnceItHasMissed) {
  open(64 * kMiB);
  write([](Transaction& t) {
    for (int i = 0; i < 1000; ++i) t.put(numbered(i), made_at(1, 0, 0), "v");
  });
  write_back_and_tidy();
  open(64 * kMiB);
  const std::vector<std::string> rows{numbered(300), numbered(0), numbered(600)};
  const std::vector<std::string_view> expected(rows.begin(), rows.end());
  write([&](Transaction& t) {
    t.expect_keys(expected);
    EXPECT_TRUE(fetched_.empty());
    EXPECT_TRUE(t.get(rows[1]));
    t.expect_keys(expected);
  });
  EXPECT_EQ(fetched_, (std::vector{rows[0], rows[2]}));
}

TEST_F(WorkingSetTest, SpillsATransactionThatExceedsTheBudget) {
  open(kMiB, kMiB / 8);
  constexpr int kRows = 20'000;
  Transaction& abandoned = writer_->begin();
  put_rows(abandoned, 0, kRows, 1000);
  abandoned.rollback();
  write([](Transaction& t) { put_rows(t, 0, kRows, 1000); });
  EXPECT_LT(set_->bytes(), 2 * kMiB);
  EXPECT_GT(set_->unwritten().bytes, 16 * kMiB);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(reader_->begin().count_elements("r", "s"), uint64_t{kRows});
    reader_->end();
    write_back_and_tidy();
    EXPECT_LE(set_->bytes(), kMiB);
  }
}

TEST_F(WorkingSetTest, LosesAShortViewOnlyIfItMissesARowAfterALaterWriteBack) {
  open(0);
  write([](Transaction& t) { t.put_element("evicted", "1"); });
  write_back_and_tidy();
  write([](Transaction& t) { t.put_element("changed", "1"); });
  const auto long_reader = set_->new_long_reader();
  View& long_view = long_reader->begin();
  View& view = reader_->begin();
  write([](Transaction& t) {
    t.put_element("evicted", "2");
    t.put_element("changed", "2");
  });
  write_back_and_tidy();
  EXPECT_EQ(view.element("changed"), "1");
  EXPECT_TRUE(reader_->consistent());
  view.element("evicted");
  EXPECT_FALSE(reader_->consistent());
  EXPECT_FALSE(view.consistent());
  view.for_each_element({}, [](std::string_view key, std::string_view value) {
    EXPECT_EQ(value, "1") << key;
    return true;
  });
  EXPECT_EQ(long_view.element("evicted"), "1");
  EXPECT_TRUE(long_reader->consistent());
  reader_->end();
}

TEST_F(WorkingSetTest, DropsWhatATransactionReadsBeyondTheBudget) {
  open(64 * kMiB);
  write([](Transaction& t) { put_rows(t, 0, 2000, 10'000); });
  write_back_and_tidy();
  open(kMiB);
  write([this](Transaction& t) {
    int walked = 0;
    t.for_each_element(numbered(0), [&](std::string_view key, std::string_view value) {
      for (int i = 0; walked % 100 == 0 && i < 30; ++i) EXPECT_TRUE(t.element(numbered(i * 61)));
      return key == numbered(walked++) && value == std::string(10'000, 'v');
    });
    EXPECT_EQ(walked, 2000);
    const uint64_t read = backing_.rows_read();
    for (int i = 0; i < 2000; ++i) EXPECT_TRUE(t.element(numbered(i)));
    EXPECT_GT(backing_.rows_read() - read, 1800U) << "they were not kept";
  });
  EXPECT_LT(set_->bytes(), 2 * kMiB);
}

TEST_F(WorkingSetTest, DoesNotReadAHugeNeighbourForEachWalk) {
  open(kMiB);
  write([](Transaction& t) {
    for (const char* huge : {"a1", "z1"}) t.put_element(huge, std::string(2 * kMiB, 'v'));
    put_rows(t, 0, 3, 8);
  });
  write_back_and_tidy();
  const auto walk = [](View& view) {
    int rows = 0;
    const auto count = [&rows](std::string_view key, std::string_view) {
      return key.starts_with("row") && ++rows > 0;
    };
    view.for_each_element_of("row", "row", count);
    view.for_each_element_back_of("row", "rox", count);
    EXPECT_EQ(rows, 6);
  };
  for (const bool writes : {true, false}) {
    open(kMiB);
    uint64_t read = 0;
    for (int round = 0; round < 3; ++round) {
      read = backing_.rows_read();
      if (writes) write(walk);
      walk(reader_->begin());
      reader_->end();
      EXPECT_LT(set_->bytes(), kMiB);
    }
    EXPECT_EQ(backing_.rows_read(), read);
  }
}

TEST_F(WorkingSetTest, NeedsNoRoomForRowsThatWereEmptiedOut) {
  open(kMiB);
  write([](Transaction& t) { put_rows(t, 0, 100, 1000); });
  EXPECT_FALSE(set_->write_back(backing_, 1000));
  write([](Transaction& t) { t.erase_all(); });
  EXPECT_TRUE(set_->write_back(backing_, 0));
}

}  // namespace
}  // namespace kvorum::storage

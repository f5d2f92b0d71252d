#include "storage/working_set/history_area.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <random>
#include <set>
#include <span>
#include <thread>

namespace kvorum::storage {
namespace {

TEST(HistoryArea, TakesNoPageForAFewRows) {
  HistoryArea area;
  EXPECT_EQ(area.allocate(1000), nullptr);
  EXPECT_FALSE(area.take_request());
}

TEST(HistoryArea, KeepsRowsIntactAndTogetherBetweenLargeRollbacks) {
  HistoryArea area;
  std::mt19937 random(1);
  std::deque<std::span<char>> rows;
  std::jthread preparer;
  const auto add = [&](size_t bytes) {
    if (area.take_request()) {
      if (preparer.joinable()) preparer.join();
      preparer = std::jthread([&area] { area.prepare(); });
    }
    auto* const row = static_cast<char*>(area.allocate(bytes));
    if (row == nullptr && preparer.joinable()) preparer.join();
    if (row != nullptr) std::ranges::fill(rows.emplace_back(row, bytes), static_cast<char>(bytes));
  };
  for (int round = 0; round < 50; ++round) {
    add(1 + random() % 100'000);
    area.commit();
    const size_t committed = rows.size();
    for (int i = 0; i < 12; ++i) add(200'000);
    for (; rows.size() > committed; rows.pop_back()) area.release(rows.back().data());
    area.roll_back();
  }
  EXPECT_GE(rows.size(), 45U);
  std::set<uintptr_t> pages;
  for (const std::span<char> row : rows) {
    EXPECT_EQ(std::ranges::count(row, static_cast<char>(row.size())), std::ssize(row));
    pages.insert(reinterpret_cast<uintptr_t>(row.data()) / HistoryArea::kPageBytes);
    area.release(row.data());
  }
  EXPECT_LE(pages.size(), 3U);
}

}  // namespace
}  // namespace kvorum::storage

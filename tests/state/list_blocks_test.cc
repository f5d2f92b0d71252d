// Blocks whose labels are so close together that most insertions have to label others again.
#include "state/collection/list_blocks.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "state/collection/packed.h"
#include "tests/base/sanitized.h"
#include "tests/command/memory_store.h"

namespace kvorum::command::testing {
namespace {

ListRun run_of(const std::vector<std::string>& elements) {
  ListRun run;
  for (const std::string& element : elements) append_packed(run.packed, element);
  run.elements = elements.size();
  return run;
}

class ListBlocksTest : public ::testing::TestWithParam<uint64_t> {
 protected:
  ListBlocksTest() { keys_.begin(1, false); }

  std::vector<std::string> elements(Side toward) {
    std::vector<std::string> found;
    const EndLabels labels = blocks_.labels();
    const uint64_t start = toward == Side::kRight ? labels.first : labels.last;
    uint64_t last = 0;
    blocks_.for_each(start, toward, [&](const ListBlocks::Block& block) {
      last = block.label;
      std::vector<std::string> inside;
      PackedReader reader(block.packed);
      while (!reader.done()) inside.emplace_back(reader.next());
      EXPECT_EQ(inside.size(), block.elements);
      if (toward == Side::kLeft) std::ranges::reverse(inside);
      found.insert(found.end(), inside.begin(), inside.end());
      return true;
    });
    EXPECT_EQ(last, toward == Side::kRight ? labels.last : labels.first);
    return found;
  }
  void compare() {
    ASSERT_EQ(elements(Side::kRight), expected_);
    const std::vector<std::string> backwards(expected_.rbegin(), expected_.rend());
    ASSERT_EQ(elements(Side::kLeft), backwards);
    ASSERT_EQ(blocks_.elements(), expected_.size());
  }
  // Inserts an element behind the one at `index`, which makes the block too large.
  void insert_after(uint64_t index, const std::string& element) {
    const std::optional<ListBlocks::Position> position = blocks_.at(index);
    ASSERT_TRUE(position);
    const std::optional<ListBlocks::Block> block = blocks_.find(position->label);
    ASSERT_TRUE(block);
    std::vector<std::string> inside;
    PackedReader reader(block->packed);
    while (!reader.done()) inside.emplace_back(reader.next());
    ASSERT_EQ(inside.at(position->offset), expected_[index]);
    const uint64_t before = inside.size();
    inside.insert(inside.begin() + static_cast<ptrdiff_t>(position->offset) + 1, element);
    blocks_.replace(position->label, before, run_of(inside));
    expected_.insert(expected_.begin() + static_cast<ptrdiff_t>(index) + 1, element);
  }

  MemoryStore store_;
  std::unique_ptr<storage::Writer> writer_ = store_.new_writer();
  HistoryRecorder history_;
  Keyspace keys_{writer_->begin(), 1, 1, 1 << 20, nullptr, history_};
  ListBlocks blocks_{keys_, {1, 0}, EndLabels(), 0, GetParam()};
  std::vector<std::string> expected_;
};

std::string long_element(int number) {
  return std::to_string(number) + std::string(kBlockBytesMax, 'x');
}

TEST_P(ListBlocksTest, FindLabelsBetweenNeighbours) {
  std::mt19937_64 random(1);
  for (int i = 0; i < 20; ++i) {
    blocks_.push(i % 2 == 0 ? Side::kLeft : Side::kRight, run_of({long_element(i)}));
  }
  expected_ = elements(Side::kRight);
  // At one place, at the end, then everywhere.
  for (int i = 0; i < 900 && !HasFatalFailure(); ++i) {
    const uint64_t index = i < 300   ? 10
                           : i < 400 ? expected_.size() - 1
                                     : random() % expected_.size();
    insert_after(index, long_element(i));
    if (i % scaled(50, 150, 300) == 0) compare();
  }
  compare();
}

TEST_P(ListBlocksTest, GiveBackWhatWasPushed) {
  std::vector<std::string> many;
  for (int i = 0; i < 1000; ++i) many.push_back(std::to_string(i));
  many[500] = long_element(500);
  blocks_.push(Side::kRight, run_of(many));
  blocks_.push(Side::kLeft, run_of(many));
  expected_ = many;
  expected_.insert(expected_.end(), many.begin(), many.end());
  compare();
  EXPECT_EQ(blocks_.drop(Side::kLeft, 0), 0U);
  const uint64_t dropped = blocks_.drop(Side::kLeft, 700);
  EXPECT_GT(dropped, 700 - kBlockElementsMax);
  expected_.erase(expected_.begin(), expected_.begin() + static_cast<ptrdiff_t>(dropped));
  compare();
  const ListRun last = blocks_.take(Side::kRight);
  expected_.resize(expected_.size() - last.elements);
  compare();
  // Remove the blocks at the ends in another way.
  const uint64_t first = blocks_.find(blocks_.labels().first)->elements;
  blocks_.replace(blocks_.labels().first, first, {});
  expected_.erase(expected_.begin(), expected_.begin() + static_cast<ptrdiff_t>(first));
  compare();
  while (expected_.size() > 0) {
    const uint64_t elements = blocks_.find(blocks_.labels().last)->elements;
    blocks_.replace(blocks_.labels().last, elements, {});
    expected_.resize(expected_.size() - elements);
  }
  EXPECT_EQ(blocks_.elements(), 0U);
  EXPECT_EQ(blocks_.drop(Side::kLeft, 100), 0U);
  blocks_.push(Side::kLeft, run_of({"again"}));
  expected_ = {"again"};
  compare();
}

INSTANTIATE_TEST_SUITE_P(WithGaps, ListBlocksTest, ::testing::Values(1, 2, 100, ListBlocks::kGap));

}  // namespace
}  // namespace kvorum::command::testing

// When rows are moved out of the holes in memory, and that nobody notices.
#include <fmt/format.h>

#include <set>

#include "tests/storage/working_set/working_set_fixture.h"

namespace kvorum::storage {
namespace {

class RowPacking : public WorkingSetTest {
 protected:
  static constexpr int kRows = 8000;

  RowPacking() {
    holes_ = {[this] { return hole_bytes_; },
              [this](const void* piece) {
                ++questions_;
                return scattered_.erase(piece) > 0;
              }};
    open(1 << 30);
    put(kRows, 'a');
    for (int number = 0; number < kRows; ++number) scattered_.insert(address_of(number));
  }

  static std::string name(int number) { return fmt::format("row{:08}", number); }
  void put(int rows, char letter) {
    write([&](Transaction& t) {
      for (int i = 0; i < rows; ++i) t.put_element(name(i), std::string(1000, letter));
    });
  }
  const void* address_of(int number) {
    const char* const value = reader_->begin().element(name(number))->data();
    reader_->end();
    return value - name(number).size() - sizeof(Row);
  }
  void tidy() {
    while (set_->tidy()) {
    }
  }

  uint64_t hole_bytes_ = 1 << 30;
  std::set<const void*> scattered_;
  uint64_t questions_ = 0;
};

TEST_F(RowPacking, MovesWrittenRowsWithoutReadingOrWritingThem) {
  const void* const before = address_of(0);
  tidy();
  EXPECT_EQ(questions_, 0U);
  set_->write_back(backing_);
  while (scattered_.contains(before)) ASSERT_TRUE(set_->tidy());
  EXPECT_NE(address_of(0), before);
  const uint64_t read = backing_.rows_read();
  tidy();
  EXPECT_TRUE(scattered_.empty());
  View& view = reader_->begin();
  for (int i = 0; i < kRows; ++i) ASSERT_EQ(view.element(name(i)), std::string(1000, 'a'));
  reader_->end();
  EXPECT_EQ(backing_.rows_read(), read);
  write_back_and_tidy();
  EXPECT_EQ(backing_.rows_written(), uint64_t{kRows});
}

TEST_F(RowPacking, LeavesAChangeForTheNextWriteBack) {
  set_->write_back(backing_);
  put(1, 'b');
  const void* const changed = address_of(0);
  scattered_.insert(changed);
  tidy();
  EXPECT_GT(questions_, 0U);
  EXPECT_EQ(address_of(0), changed);
  write_back_and_tidy();
  EXPECT_EQ(backing_.rows_written(), uint64_t{kRows + 1});
}

TEST_F(RowPacking, LeavesAChangeThatIsBeingWrittenBack) {
  set_->write_back(backing_);
  put(1, 'b');
  const void* const changed = address_of(0);
  scattered_.insert(changed);
  set_->begin_write_back();
  tidy();
  EXPECT_GT(questions_, 0U);
  EXPECT_EQ(address_of(0), changed);
}

TEST_F(RowPacking, BeginsAgainAfterAnotherBurst) {
  set_->write_back(backing_);
  while (scattered_.size() > kRows / 2) ASSERT_TRUE(set_->tidy());
  put(kRows / 4, 'b');
  const void* const behind_the_hand = address_of(0);
  scattered_.insert(behind_the_hand);
  write_back_and_tidy();
  EXPECT_FALSE(scattered_.contains(behind_the_hand));
}

TEST_F(RowPacking, WaitsForTheEndOfABurst) {
  set_->write_back(backing_);
  put(kRows / 4, 'b');
  tidy();
  tidy();
  EXPECT_EQ(questions_, 0U);
  write_back_and_tidy();
  EXPECT_GT(questions_, 0U);
}

TEST_F(RowPacking, PausesWhileAViewHoldsTheOldRows) {
  set_->write_back(backing_);
  View& view = reader_->begin();
  tidy();
  EXPECT_GT(scattered_.size(), size_t{kRows / 4});
  EXPECT_EQ(view.element(name(0)), std::string(1000, 'a'));
  reader_->end();
  tidy();
  EXPECT_TRUE(scattered_.empty());
}

TEST_F(RowPacking, IsNotRepeatedForHolesThatItCouldNotClose) {
  write_back_and_tidy();
  questions_ = 0;
  write_back_and_tidy();
  EXPECT_EQ(questions_, 0U);
  hole_bytes_ += 64 << 20;
  write_back_and_tidy();
  EXPECT_GT(questions_, 0U);
}

}  // namespace
}  // namespace kvorum::storage

// A working set on tables in maps, which is written back only when a test says so.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/working_set/working_set.h"
#include "tests/storage/map_backing.h"
#include "tests/storage/store/store_testing.h"

namespace kvorum::storage {

class WorkingSetTest : public testing::Test {
 protected:
  // Like a restart: whatever was not written back is gone.
  void open(uint64_t bytes_max, uint64_t spill_after_bytes = 1 << 30) {
    reader_.reset();
    writer_.reset();
    set_.reset();
    set_ = std::make_unique<WorkingSet>(
        WorkingSetOptions{.bytes_max = bytes_max,
                          .spill_folder = folder_.path(""),
                          .spill_after_bytes = spill_after_bytes,
                          .new_backing_reader = [this] { return backing_.new_reader(); },
                          .fetch = [this](auto keys) { fetched_.assign(keys.begin(), keys.end()); },
                          .holes = holes_},
        backing_.content().state);
    writer_ = set_->new_writer();
    reader_ = set_->new_reader();
  }
  template <class Change>
  void write(const Change& change) {
    Transaction& transaction = writer_->begin();
    change(transaction);
    ASSERT_TRUE(transaction.commit());
  }
  void write_back_and_tidy() {
    set_->write_back(backing_);
    while (set_->tidy()) {
    }
  }

  StoreFolder folder_{new_folder_in(testing::TempDir())};
  MapBacking backing_;
  std::vector<std::string> fetched_;  // by the last call
  MemoryHoles holes_;                 // for the next open()
  std::unique_ptr<WorkingSet> set_;
  std::unique_ptr<Writer> writer_;
  std::unique_ptr<Reader> reader_;
};

}  // namespace kvorum::storage

// RowCache: a reading thread's copies of recently read rows. A lookup in the engine's tree misses
// the processor's caches on every level; here it takes one step. A view shows the same data with
// and without the cache, because a copy is used only while ChangeMarks says that its row has not
// changed. Owned by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "storage/store/change_marks.h"
#include "storage/store/store.h"

namespace kvorum::storage {

class RowCache {
 public:
  // Uses about `bytes_max` of memory. 0 disables the cache.
  RowCache(const ChangeMarks& marks, size_t bytes_max);
  ~RowCache();
  RowCache(const RowCache&) = delete;
  RowCache& operator=(const RowCache&) = delete;

  // Call this before taking a new view.
  void begin_view() { now_ = marks_.now(); }

  // Prefetches everything that is needed to look up these keys, all at once.
  void expect(std::span<const std::string_view> keys);

  // Fills in `record` from the copy of the key's row. The record is valid until the next add().
  bool find(std::string_view key, Record& record);
  // Adds the row of the key that find() just did not find. `row` is in the store's format, as the
  // view shows it.
  void add(std::string_view key, std::string_view row);

  size_t bytes() const { return bytes_; }

 private:
  // Followed by the key and the row.
  struct Copy {
    Copy* next = nullptr;
    uint64_t hash = 0;
    ChangeMarks::Moment as_of = 0;
    uint32_t key_bytes = 0;
    uint32_t row_bytes : 31 = 0;
    uint32_t used : 1 = 0;  // since the clock hand last passed

    size_t bytes() const { return sizeof(Copy) + key_bytes + row_bytes; }
    char* text() { return reinterpret_cast<char*>(this + 1); }
    std::string_view key() { return {text(), key_bytes}; }
    std::string_view row() { return {text() + key_bytes, row_bytes}; }
  };

  Copy*& bucket(size_t number) {
    return segments_[number / kSegmentBuckets][number % kSegmentBuckets];
  }
  size_t bucket_of(uint64_t hash) const {
    const size_t number = hash & mask_;
    return number < buckets_ ? number : number & (mask_ >> 1);
  }
  Copy** find_copy(std::string_view key);
  void remove(Copy** copy);
  void add_bucket();
  void make_room();

  static constexpr size_t kSegmentBuckets = 1024;

  const ChangeMarks& marks_;
  const size_t bytes_max_;
  ChangeMarks::Moment now_ = 0;
  uint64_t hash_ = 0;  // of the key looked up last
  size_t bytes_ = 0;
  size_t copies_ = 0;
  size_t turned_away_ = 0;

  // Linear hashing: the table grows by one bucket at a time, so no lookup ever waits for a complete
  // rehash. Buckets from `mask_ / 2 + 1` on are split off from earlier ones.
  std::vector<std::unique_ptr<Copy*[]>> segments_;
  size_t buckets_ = 0;
  size_t mask_ = kSegmentBuckets - 1;
  size_t hand_ = 0;  // the clock hand: the next bucket to search for copies to remove
};

}  // namespace kvorum::storage

#include "storage/store/row_cache.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <new>
#include <utility>

#include "base/check.h"
#include "storage/store/store_format.h"

namespace kvorum::storage {
namespace {

// Larger rows are rare, and copying them costs more than finding them.
constexpr size_t kRowBytesMax = 1024;
// When the cache is full, only one in this many new rows is added. So reading everything once costs
// little and does not evict frequently read rows.
constexpr size_t kTakenWhenFull = 8;
constexpr size_t kCacheLine = 64;
// Maximum number of buckets to search for room for a new copy.
constexpr int kStepsMax = 16;

}  // namespace

RowCache::RowCache(const ChangeMarks& marks, size_t bytes_max)
    : marks_(marks), bytes_max_(bytes_max) {}

RowCache::~RowCache() {
  for (size_t number = 0; number < buckets_; ++number) {
    while (bucket(number) != nullptr) remove(&bucket(number));
  }
}

RowCache::Copy** RowCache::find_copy(std::string_view key) {
  Copy** at = &bucket(bucket_of(hash_));
  while (*at != nullptr && ((*at)->hash != hash_ || (*at)->key() != key)) at = &(*at)->next;
  return at;
}

void RowCache::expect(std::span<const std::string_view> keys) {
  if (buckets_ == 0) return;
  constexpr size_t kAtOnce = 16;
  std::array<uint64_t, kAtOnce> hashes;
  keys = keys.first(std::min(keys.size(), kAtOnce));
  for (size_t i = 0; i < keys.size(); ++i) {
    hashes[i] = StringHash()(keys[i]);
    __builtin_prefetch(&bucket(bucket_of(hashes[i])));
    marks_.expect(hashes[i]);
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    const Copy* const copy = bucket(bucket_of(hashes[i]));
    if (copy == nullptr) continue;
    __builtin_prefetch(copy);
    __builtin_prefetch(reinterpret_cast<const char*>(copy) + kCacheLine);
    __builtin_prefetch(reinterpret_cast<const char*>(copy) + 2 * kCacheLine);
  }
}

bool RowCache::find(std::string_view key, Record& record) {
  if (bytes_max_ == 0) return false;
  hash_ = StringHash()(key);
  if (buckets_ == 0) return false;
  Copy* const copy = *find_copy(key);
  if (copy == nullptr || marks_.may_have_changed(hash_, copy->as_of)) return false;
  copy->used = 1;
  CHECK(decode_record(copy->row(), record), "the copy of a row is malformed");
  return true;
}

void RowCache::add(std::string_view key, std::string_view row) {
  if (bytes_max_ == 0 || row.size() > kRowBytesMax || key.size() > kRowBytesMax) return;
  if (buckets_ == 0) add_bucket();
  if (Copy** const old = find_copy(key); *old != nullptr) {
    remove(old);
  } else if (bytes_ >= bytes_max_ && ++turned_away_ % kTakenWhenFull != 0) {
    return;
  }
  make_room();
  void* const memory = std::malloc(sizeof(Copy) + key.size() + row.size());
  if (memory == nullptr) return;
  auto* const copy = new (memory) Copy;
  copy->hash = hash_;
  copy->as_of = now_;
  copy->key_bytes = static_cast<uint32_t>(key.size());
  copy->row_bytes = static_cast<uint32_t>(row.size()) & 0x7fffffff;
  key.copy(copy->text(), key.size());
  row.copy(copy->text() + key.size(), row.size());
  Copy*& home = bucket(bucket_of(hash_));
  copy->next = std::exchange(home, copy);
  bytes_ += copy->bytes();
  if (++copies_ * 2 > buckets_) add_bucket();
}

void RowCache::remove(Copy** copy) {
  Copy* const removed = std::exchange(*copy, (*copy)->next);
  bytes_ -= removed->bytes();
  --copies_;
  removed->~Copy();
  std::free(removed);
}

void RowCache::add_bucket() {
  if (buckets_ % kSegmentBuckets == 0) {
    segments_.push_back(std::make_unique<Copy*[]>(kSegmentBuckets));
  }
  if (buckets_ == 0) {
    buckets_ = kSegmentBuckets;
    return;
  }
  const size_t added = buckets_++;
  if (added > mask_) mask_ = mask_ * 2 + 1;
  Copy* copy = std::exchange(bucket(added & (mask_ >> 1)), nullptr);
  while (copy != nullptr) {
    Copy*& home = bucket(bucket_of(copy->hash));
    copy = std::exchange(copy->next, std::exchange(home, copy));
  }
}

// Removes copies that were not used since the hand last passed (the CLOCK algorithm).
void RowCache::make_room() {
  for (int step = 0; step < kStepsMax && bytes_ >= bytes_max_; ++step) {
    for (Copy** at = &bucket(hand_); *at != nullptr;) {
      if ((*at)->used == 0) {
        remove(at);
      } else {
        (*at)->used = 0;
        at = &(*at)->next;
      }
    }
    hand_ = (hand_ + 1) % buckets_;
  }
}

}  // namespace kvorum::storage

#include "base/address_ranges.h"

#include <algorithm>
#include <span>

namespace kvorum {

bool AddressRanges::add(uintptr_t begin, size_t bytes) {
  remove(begin, bytes);
  if (count_ == kRangesMax) return false;
  const size_t at = first_ending_after(begin);
  if (at > 0 && ranges_[at - 1].end == begin) {
    ranges_[at - 1].end += bytes;
  } else {
    insert(at, {begin, begin + bytes});
  }
  bytes_ += bytes;
  return true;
}

size_t AddressRanges::remove(uintptr_t begin, size_t bytes) {
  const uintptr_t end = begin + bytes;
  size_t found = 0;
  for (size_t at = first_ending_after(begin); at < count_ && ranges_[at].begin < end;) {
    const Range range = ranges_[at];
    found += std::min(range.end, end) - std::max(range.begin, begin);
    if (range.begin < begin && range.end > end) {
      if (count_ == kRangesMax) return found;
      insert(at + 1, {end, range.end});
    }
    if (range.begin < begin) {
      ranges_[at++].end = begin;
    } else if (range.end > end) {
      ranges_[at++].begin = end;
    } else {
      erase(at);
    }
  }
  bytes_ -= found;
  return found;
}

size_t AddressRanges::first_ending_after(uintptr_t address) const {
  const std::span used(ranges_.data(), count_);
  return static_cast<size_t>(std::ranges::upper_bound(used, address, {}, &Range::end) -
                             used.begin());
}

void AddressRanges::insert(size_t at, Range range) {
  std::copy_backward(ranges_.data() + at, ranges_.data() + count_, ranges_.data() + count_ + 1);
  ranges_[at] = range;
  ++count_;
}

void AddressRanges::erase(size_t at) {
  std::copy(ranges_.data() + at + 1, ranges_.data() + count_, ranges_.data() + at);
  --count_;
}

}  // namespace kvorum

// AddressRanges: a set of addresses that never allocates, for use inside the allocator. One thread
// at a time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace kvorum {

class AddressRanges {
 public:
  // Linux allows a process about as many mappings.
  static constexpr size_t kRangesMax = 1 << 16;

  // False if the set is full.
  [[nodiscard]] bool add(uintptr_t begin, size_t bytes);
  // Returns how many of the addresses were in the set. A full set cannot split a range, and keeps
  // all of it.
  size_t remove(uintptr_t begin, size_t bytes);
  size_t bytes() const { return bytes_; }

 private:
  struct Range {
    uintptr_t begin = 0;
    uintptr_t end = 0;
  };

  size_t first_ending_after(uintptr_t address) const;
  void insert(size_t at, Range range);
  void erase(size_t at);

  std::array<Range, kRangesMax> ranges_{};  // ascending and disjoint
  size_t count_ = 0;
  size_t bytes_ = 0;
};

}  // namespace kvorum

// BlockBuffer: memory for writes that bypass the kernel's cache, which must be aligned to blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>

namespace kvorum::storage {

inline constexpr size_t kDiskBlockBytes = 4096;

constexpr uint64_t rounded_up(uint64_t bytes, uint64_t unit) {
  return (bytes + unit - 1) / unit * unit;
}

class BlockBuffer {
 public:
  // Up to this size, it takes no large page.
  static constexpr size_t kSmallBytes = 288 << 10;

  // Returns room for so many bytes. What the buffer held is lost.
  char* prepare(size_t bytes) {
    const bool is_excessive = capacity_ > 2 * kLargePageBytes && bytes < capacity_ / 4;
    if (bytes <= capacity_ && !is_excessive) return memory_.get();
    // A disk takes a large page as one piece, which is up to twice as fast.
    const bool is_small = bytes <= kSmallBytes;
    const std::align_val_t alignment{is_small ? kDiskBlockBytes : kLargePageBytes};
    const size_t capacity = is_small ? kSmallBytes : rounded_up(bytes, kLargePageBytes);
    memory_.reset();
    memory_ = Memory(static_cast<char*>(::operator new(capacity, alignment)), Free{alignment});
    capacity_ = capacity;
    return memory_.get();
  }

 private:
  static constexpr size_t kLargePageBytes = 2 << 20;

  struct Free {
    std::align_val_t alignment;
    void operator()(char* memory) const { ::operator delete(memory, alignment); }
  };
  using Memory = std::unique_ptr<char, Free>;

  Memory memory_;
  size_t capacity_ = 0;
};

}  // namespace kvorum::storage

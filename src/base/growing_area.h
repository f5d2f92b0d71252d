// GrowingArea: memory at an address that never changes and is a multiple of 4 GiB. Only the part
// that was asked for counts against `ulimit -d`, `ulimit -v` and strict overcommit. Near the limit,
// it continues in files (overflow.h). One thread.
#pragma once

#include <cstddef>

namespace kvorum {

class GrowingArea {
 public:
  // It begins with kStepBytes, and may grow to `bytes_max`, a multiple of them below 4 GiB.
  explicit GrowingArea(size_t bytes_max);
  ~GrowingArea();
  GrowingArea(const GrowingArea&) = delete;
  GrowingArea& operator=(const GrowingArea&) = delete;

  static constexpr size_t kStepBytes = 256 << 10;

  char* base() const { return base_; }
  size_t bytes() const { return bytes_; }
  // Grows to at least `bytes`. False if the system has no memory for that.
  [[nodiscard]] bool try_grow(size_t bytes);
  // The same for callers that cannot do without. Waits some seconds for other threads to release
  // memory, and then ends the process.
  void grow(size_t bytes);
  // Returns everything beyond `bytes`, a positive multiple of kStepBytes, to the system.
  void shrink(size_t bytes);

 private:
  bool reserve();
  bool settle_far_away();
  size_t missing_for(size_t bytes) const;
  bool overflow_by(size_t more);

  const size_t bytes_max_;
  char* base_ = nullptr;
  size_t bytes_ = 0;
  bool reserved_ = false;  // the addresses up to bytes_max_ are mapped, without access
};

}  // namespace kvorum

// SizeSample: the sizes of some elements of a collection, from which that of all is estimated.
#pragma once

#include <algorithm>
#include <cstdint>

namespace kvorum::command {

class SizeSample {
 public:
  explicit SizeSample(uint64_t elements_max) : elements_max_(std::max<uint64_t>(elements_max, 1)) {}

  // False: this is enough.
  bool add(uint64_t bytes) {
    bytes_ += bytes;
    return ++elements_ < elements_max_;
  }
  // What so many elements take.
  uint64_t scaled_to(uint64_t elements) const {
    if (elements_ == 0) return 0;
    const double each = static_cast<double>(bytes_) / static_cast<double>(elements_);
    return static_cast<uint64_t>(each * static_cast<double>(elements));
  }

 private:
  const uint64_t elements_max_;
  uint64_t elements_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace kvorum::command

// CommonBytes: lets the connections of one loop share long output that is the same for several of
// them, such as a value that many clients read or watch. It recognises bytes by their content, so
// its callers need not know of each other. It must outlive what it returns. One thread at a time.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "net/output_buffer.h"

namespace kvorum::net {

class CommonBytes {
 public:
  // Fewer bytes are cheaper to copy.
  static constexpr size_t kBytesMin = 4 << 10;

  CommonBytes() = default;
  CommonBytes(const CommonBytes&) = delete;
  CommonBytes& operator=(const CommonBytes&) = delete;

  // Null if these bytes were not seen recently. Most output has a single receiver, for which a
  // shared copy would only cost time.
  SharedBytes share(std::string_view bytes);
  // Never null. Takes over the memory, unless there is a copy already.
  SharedBytes adopt(std::string bytes);

  // Of all copies that exist.
  size_t bytes() const { return bytes_; }
  // Frees the copy that was kept in case it is needed again.
  void trim() { latest_.reset(); }

 private:
  SharedBytes find(size_t fingerprint, std::string_view bytes) const;
  SharedBytes add(size_t fingerprint, std::string bytes);
  void forget(size_t fingerprint, size_t bytes);

  std::array<size_t, 256> seen_{};  // recent fingerprints
  std::unordered_map<size_t, std::weak_ptr<const std::string>> copies_;
  size_t bytes_ = 0;
  SharedBytes latest_;  // last, because its destructor calls forget()
};

}  // namespace kvorum::net

#include "base/crc32c.h"

#include <isa-l/crc.h>

#include <algorithm>

namespace kvorum {

// ISA-L takes the length as an int, only reads the bytes, and leaves both inversions to its caller.
uint32_t crc32c(std::string_view bytes, uint32_t crc) {
  constexpr size_t kPartBytesMax = size_t{1} << 30;
  while (!bytes.empty()) {
    const size_t size = std::min(bytes.size(), kPartBytesMax);
    auto* const part = reinterpret_cast<unsigned char*>(const_cast<char*>(bytes.data()));
    crc = ~crc32_iscsi(part, static_cast<int>(size), ~crc);
    bytes.remove_prefix(size);
  }
  return crc;
}

}  // namespace kvorum

#include "rdb/crc64.h"

#include <isa-l/crc64.h>

#include "base/bytes.h"

namespace kvorum::rdb {

// ISA-L inverts the checksum before and after its work, and Redis does not.
uint64_t crc64(std::string_view bytes, uint64_t crc) {
  const auto* const data = reinterpret_cast<const unsigned char*>(bytes.data());
  return ~crc64_jones_refl(~crc, data, bytes.size());
}

void write_checksum(uint64_t crc, std::string& out) {
  ByteWriter(out).u64_le(crc);
}

}  // namespace kvorum::rdb

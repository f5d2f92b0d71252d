// CRC-32C (Castagnoli polynomial, RFC 3720 appendix B.4), computed by ISA-L.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum {

// The checksum of `bytes`. To continue a checksum, pass the one of the preceding bytes as `crc`.
uint32_t crc32c(std::string_view bytes, uint32_t crc = 0);

}  // namespace kvorum

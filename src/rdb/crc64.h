// CRC-64 with the polynomial of Jones, as Redis computes it: reflected, and initially 0.
#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum::rdb {

// To continue a checksum, pass that of the preceding bytes as `crc`.
uint64_t crc64(std::string_view bytes, uint64_t crc = 0);

}  // namespace kvorum::rdb

// CRC-64 with the polynomial of Jones, as Redis computes it: reflected, and initially 0.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::rdb {

// To continue a checksum, pass that of the preceding bytes as `crc`.
uint64_t crc64(std::string_view bytes, uint64_t crc = 0);

// Payloads and files end with the checksum of everything before it.
inline constexpr size_t kChecksumBytes = 8;
void write_checksum(uint64_t crc, std::string& out);

}  // namespace kvorum::rdb

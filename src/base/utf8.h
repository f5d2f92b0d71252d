// Whether bytes are valid UTF-8.
#pragma once

#include <bit>
#include <cstdint>
#include <string_view>

namespace kvorum {

inline bool is_utf8(std::string_view bytes) {
  constexpr uint32_t kSmallestOfLength[] = {0, 0, 0x80, 0x800, 0x10000};
  for (size_t i = 0; i < bytes.size();) {
    const auto lead = static_cast<uint8_t>(bytes[i++]);
    const int length = std::countl_one(lead);
    if (length == 0) continue;
    if (length == 1 || length > 4) return false;
    uint32_t point = lead & (0x7fU >> length);
    for (int taken = 1; taken < length; ++taken) {
      if (i == bytes.size() || (bytes[i] & 0xc0) != 0x80) return false;
      point = point << 6 | (static_cast<uint8_t>(bytes[i++]) & 0x3fU);
    }
    const bool surrogate = point >= 0xd800 && point <= 0xdfff;
    if (surrogate || point < kSmallestOfLength[length] || point > 0x10ffff) return false;
  }
  return true;
}

}  // namespace kvorum

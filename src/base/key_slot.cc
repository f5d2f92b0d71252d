#include "base/key_slot.h"

#include <array>

namespace kvorum {

namespace {

// CRC-16/XMODEM of each single byte.
constexpr std::array<uint16_t, 256> kSlotCrcs = [] {
  std::array<uint16_t, 256> crcs{};
  for (uint32_t byte = 0; byte < crcs.size(); ++byte) {
    uint32_t crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) crc = (crc << 1) ^ ((crc & 0x8000) != 0 ? 0x1021U : 0U);
    crcs[byte] = static_cast<uint16_t>(crc);
  }
  return crcs;
}();

// What is between the first braces, or the whole key if that is nothing.
std::string_view hash_tag(std::string_view key) {
  const size_t open = key.find('{');
  const size_t close = key.find('}', open);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

}  // namespace

int64_t key_slot(std::string_view key) {
  uint32_t crc = 0;
  for (const char byte : hash_tag(key)) {
    crc = (crc << 8) ^ kSlotCrcs[((crc >> 8) ^ static_cast<uint8_t>(byte)) & 0xff];
  }
  return crc % kSlots;
}

}  // namespace kvorum

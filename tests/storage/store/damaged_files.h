// Ways to damage the file of a table.
#pragma once

#include <fstream>
#include <iterator>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"

namespace kvorum::storage {

inline std::string bytes_of_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

inline void overwrite_file(const std::string& path, size_t offset, std::string_view bytes) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(static_cast<std::streamoff>(offset)) << bytes;
}

// Flips a bit in front of the first copy of `found`. A second call undoes it.
inline void flip_before(const std::string& path, std::string_view found) {
  const std::string bytes = bytes_of_file(path);
  const size_t at = bytes.find(found) - 1;
  CHECK(at < bytes.size(), "{} does not hold {}", path, found);
  overwrite_file(path, at, std::string(1, static_cast<char>(bytes[at] ^ 1)));
}

// Lets `change` edit the block at this offset, and keeps its checksum right by changing four bytes
// of its write generation.
template <class Change>
void forge_block(const std::string& path, size_t offset, const Change& change) {
  constexpr size_t kFreeAt = 8;
  constexpr size_t kSizeAt = 28;
  constexpr size_t kChecksumAt = 32;
  const std::string file = bytes_of_file(path);
  std::string block = file.substr(offset, get_u32_le(&file[offset + kSizeAt]));
  const uint32_t checksum = get_u32_le(&block[kChecksumAt]);
  put_u32_le(&block[kChecksumAt], 0);
  put_u32_le(&block[kFreeAt], 0);
  change(block);
  uint32_t needed = ~checksum;  // CRC-32C, run backwards
  for (size_t at = block.size(); at-- > kFreeAt; needed ^= static_cast<uint8_t>(block[at])) {
    for (int bit = 0; bit < 8; ++bit) {
      needed = (needed >> 31) != 0 ? (needed ^ 0x82f63b78) << 1 | 1 : needed << 1;
    }
  }
  put_u32_le(&block[kFreeAt], needed ^ ~crc32c(std::string_view(block).substr(0, kFreeAt)));
  CHECK(crc32c(block) == checksum);
  put_u32_le(&block[kChecksumAt], checksum);
  overwrite_file(path, offset, block);
}

// As if the engine had left the last leaf out of a checkpoint. The table must have one inner page.
inline void omit_last_leaf(const std::string& path) {
  constexpr size_t kCellsAt = 20;
  constexpr size_t kTypeAt = 24;
  const std::string file = bytes_of_file(path);
  for (size_t offset = 512; offset < file.size(); offset += 512) {
    if (file[offset + kTypeAt] != 6 || get_u64_le(&file[offset]) != 0) continue;
    return forge_block(path, offset, [](std::string& block) {
      put_u32_le(&block[kCellsAt], get_u32_le(&block[kCellsAt]) - 2);
    });
  }
  CHECK(false, "{} has no inner page", path);
}

}  // namespace kvorum::storage

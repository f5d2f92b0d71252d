// Bytes in which a lost, doubled or misplaced part shows.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>

namespace kvorum {

// Numbered copies of one random block, because tests are not optimized and want megabytes. Its size
// is a prime, so that no buffer is a multiple of it.
inline std::string pattern(size_t size) {
  std::string block(std::min<size_t>(size + sizeof(uint32_t), 4093), '\0');
  uint32_t state = 1;
  for (char& byte : block) {
    state = state * 1664525 + 1013904223;
    byte = static_cast<char>(state >> 24);  // the lowest bits repeat soon
  }
  std::string result;
  result.reserve(size + block.size());
  while (result.size() < size) {
    state = state * 1664525 + 1013904223;
    result += block;
    std::memcpy(block.data(), &state, sizeof(state));
  }
  result.resize(size);
  return result;
}

}  // namespace kvorum

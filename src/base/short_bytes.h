// Copying and comparing for strings that are usually short, such as keys. For those, a call of the
// C library takes longer than the work itself.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace kvorum {

inline constexpr size_t kShortBytesMax = 32;

// Returns the end of the copy, which must not overlap `text`.
[[gnu::always_inline]] inline char* copy_bytes(std::string_view text, char* out) {
  const char* in = text.data();
  const size_t size = text.size();
  // Otherwise GCC warns of the branches that are too wide for a small array.
  asm("" : "+r"(in));
  const auto copy_ends = [&](size_t width) {
    std::memcpy(out, in, width);
    std::memcpy(out + size - width, in + size - width, width);
  };
  if (size > kShortBytesMax) {
    std::memcpy(out, in, size);
  } else if (size >= 16) {
    copy_ends(16);
  } else if (size >= 8) {
    copy_ends(8);
  } else if (size >= 4) {
    copy_ends(4);
  } else if (size > 0) {
    copy_ends(1);
    out[size / 2] = in[size / 2];
  }
  return out + size;
}

// For a string that mostly keeps its size. `text` must not be a part of it.
inline void assign_bytes(std::string& out, std::string_view text) {
  if (out.size() != text.size()) out.resize(text.size());
  copy_bytes(text, out.data());
}

// The first eight bytes as a big-endian number, filled up with zeros.
inline uint64_t leading_word(std::string_view text) {
  if (text.size() >= sizeof(uint64_t)) return get_u64_be(text.data());
  uint64_t word = 0;
  for (size_t i = 0; i < text.size(); ++i) {
    word |= uint64_t{static_cast<uint8_t>(text[i])} << (56 - 8 * i);
  }
  return word;
}

// Has the sign of a.compare(b).
inline int compare_bytes(std::string_view a, std::string_view b) {
  constexpr size_t kWord = sizeof(uint64_t);
  const size_t common = std::min(a.size(), b.size());
  if (common < kWord || common > 2 * kShortBytesMax) return a.compare(b);
  for (size_t at = 0; at < common; at += kWord) {
    const size_t from = std::min(at, common - kWord);
    const uint64_t ours = get_u64_be(a.data() + from);
    const uint64_t theirs = get_u64_be(b.data() + from);
    if (ours != theirs) return ours < theirs ? -1 : 1;
  }
  return static_cast<int>(a.size() > common) - static_cast<int>(b.size() > common);
}

}  // namespace kvorum

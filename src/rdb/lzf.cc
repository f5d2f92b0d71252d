#include "rdb/lzf.h"

#include <algorithm>

#include "base/bytes.h"

namespace kvorum::rdb {
namespace {

// The longest copy produces 264 bytes from 3.
constexpr size_t kExpansionMax = 88;
constexpr uint8_t kLiterals = 32;
constexpr size_t kLongCopy = 7;

}  // namespace

std::optional<std::string> lzf_decompress(std::string_view compressed, size_t bytes) {
  if (bytes / kExpansionMax > compressed.size()) return std::nullopt;
  std::string out;
  out.reserve(bytes);
  ByteReader reader(compressed);
  while (reader.ok() && !reader.done()) {
    const uint8_t control = reader.u8();
    if (control < kLiterals) {
      const std::string_view literal = reader.raw(control + size_t{1});
      if (literal.size() > bytes - out.size()) return std::nullopt;
      out.append(literal);
      continue;
    }
    size_t size = control >> 5;
    if (size == kLongCopy) size += reader.u8();
    size += 2;
    const size_t distance = (static_cast<size_t>(control & 0x1f) << 8 | reader.u8()) + 1;
    if (distance > out.size() || size > bytes - out.size()) return std::nullopt;
    // The copy may overlap what it appends. Each step then doubles what can be copied at once.
    for (const size_t from = out.size() - distance; size > 0;) {
      const size_t step = std::min(size, out.size() - from);
      out.append(out, from, step);
      size -= step;
    }
  }
  if (!reader.ok() || out.size() != bytes) return std::nullopt;
  return out;
}

}  // namespace kvorum::rdb

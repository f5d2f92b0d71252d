#include "state/collection/packed.h"

#include <cstring>

#include "base/bytes.h"
#include "base/check.h"

namespace kvorum::command {
namespace {

constexpr size_t kLengthBytesMax = 10;

// Writes a varint and returns its size.
size_t encode_length(uint64_t length, char* out) {
  size_t size = 0;
  for (; length >= 0x80; length >>= 7) out[size++] = static_cast<char>(length | 0x80);
  out[size++] = static_cast<char>(length);
  return size;
}

}  // namespace

std::string_view PackedReader::next_long() {
  uint64_t length = 0;
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    CHECK(size < rest_.size() && shift < 64, "a packed string ends early");
    const auto byte = static_cast<uint8_t>(rest_[size++]);
    length |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80) break;
  }
  CHECK(length <= rest_.size() - size, "a packed string ends early");
  const std::string_view text = rest_.substr(size, length);
  rest_.remove_prefix(size + length);
  return text;
}

size_t packed_bytes(std::string_view text) {
  char length[kLengthBytesMax];
  return encode_length(text.size(), length) + text.size();
}

void append_packed(std::string& packed, std::string_view text) {
  ByteWriter(packed).string(text);
}

void replace_packed(std::string& packed, size_t begin, size_t end, std::string_view text) {
  char length[kLengthBytesMax];
  const size_t length_bytes = encode_length(text.size(), length);
  const size_t size = length_bytes + text.size();
  // One move of what follows, then two copies into place.
  packed.replace(begin, end - begin, size, '\0');
  std::memcpy(packed.data() + begin, length, length_bytes);
  text.copy(packed.data() + begin + length_bytes, text.size());
}

}  // namespace kvorum::command

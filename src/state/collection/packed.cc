#include "state/collection/packed.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/joined.h"

namespace kvorum::command {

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
  return NumberBytes::varint(text.size()).size() + text.size();
}

void append_packed(std::string& packed, std::string_view text) {
  ByteWriter(packed).string(text);
}

void replace_packed(std::string& packed, size_t begin, size_t end, std::string_view text) {
  const NumberBytes length = NumberBytes::varint(text.size());
  // One move of what follows, then two copies into place.
  packed.replace(begin, end - begin, length.size() + text.size(), '\0');
  std::string_view(length).copy(packed.data() + begin, length.size());
  text.copy(packed.data() + begin + length.size(), text.size());
}

}  // namespace kvorum::command

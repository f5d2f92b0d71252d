// Packed strings: strings stored one after the other, each with its length in front. The content of
// small collections and of blocks.
//
//   packed = (length:varint bytes)*
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::command {

// Reads packed strings without copying them.
class PackedReader {
 public:
  explicit PackedReader(std::string_view packed) : begin_(packed.data()), rest_(packed) {}

  bool done() const { return rest_.empty(); }
  // Where the next string begins.
  size_t position() const { return static_cast<size_t>(rest_.data() - begin_); }
  // There must be one.
  std::string_view next();

 private:
  const char* begin_;
  std::string_view rest_;
};

size_t packed_bytes(std::string_view text);
void append_packed(std::string& packed, std::string_view text);
// Replaces the bytes from `begin` to `end` with the packed `text`.
void replace_packed(std::string& packed, size_t begin, size_t end, std::string_view text);
inline void insert_packed(std::string& packed, size_t at, std::string_view text) {
  replace_packed(packed, at, at, text);
}

}  // namespace kvorum::command

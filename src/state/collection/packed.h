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
  std::string_view next() {
    if (rest_.empty()) return next_long();
    const size_t length = static_cast<uint8_t>(rest_.front());
    if (length >= 0x80 || length >= rest_.size()) return next_long();
    const std::string_view text(rest_.data() + 1, length);
    rest_.remove_prefix(1 + length);
    return text;
  }

 private:
  std::string_view next_long();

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
// The string that begins at this position.
inline std::string_view packed_at(std::string_view packed, size_t at) {
  return PackedReader(packed.substr(at)).next();
}

// Many strings in little more memory than their bytes.
class PackedStrings {
 public:
  // Returns its position, for at().
  size_t add(std::string_view text) {
    const size_t position = packed_.size();
    append_packed(packed_, text);
    ++count_;
    return position;
  }
  uint64_t count() const { return count_; }
  size_t bytes() const { return packed_.size(); }
  // What these return is valid until the next add().
  std::string_view at(size_t position) const { return packed_at(packed_, position); }
  PackedReader reader() const { return PackedReader(packed_); }

 private:
  std::string packed_;
  uint64_t count_ = 0;
};

}  // namespace kvorum::command

// Input: the bytes of a file in order, unpacked if it is gzipped. It holds one buffer. Views are
// valid until the next call. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::import {

class Input {
 public:
  // Fills the front of the room, and returns how much. 0 only at the end.
  using Fill = std::function<Result<size_t>(std::span<char> room)>;

  explicit Input(Fill fill) : fill_(std::move(fill)) {}
  static Result<Input> open(const std::string& path);

  // What comes next, without taking it: `bytes` or more, unless the file ends.
  Result<std::string_view> peek(size_t bytes);
  // Empty only at the end.
  Result<std::string_view> read(size_t bytes_max);
  // Without its line feed. Nothing at the end.
  Result<std::optional<std::string_view>> line(size_t bytes_max);

  // False if fewer than `bytes` are left. Lets a reader refuse a damaged length before it collects
  // the rest of the file. A gzipped file is unpacked a second time for that, so it is only checked
  // for long lengths.
  bool may_have(uint64_t bytes);

  // Of everything that was taken.
  uint64_t offset() const { return offset_ + next_; }
  uint64_t crc64() const;
  bool is_packed() const { return packed_; }

 private:
  // False at the end.
  Result<bool> refill();
  std::string_view unread() const { return std::string_view(buffer_).substr(next_, end_ - next_); }

  Fill fill_;
  std::string path_;              // empty if there is no file
  std::unique_ptr<Input> scout_;  // reads ahead in a gzipped file
  std::string buffer_;
  size_t next_ = 0;
  size_t end_ = 0;
  uint64_t offset_ = 0;  // these two are of what came before the buffer
  uint64_t crc_ = 0;
  bool packed_ = false;
};

}  // namespace kvorum::import

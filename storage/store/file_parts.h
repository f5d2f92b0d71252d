// FileParts: bytes in memory that take the place of a file's own. Used by one thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>

namespace kvorum::storage {

class FileParts {
 public:
  bool empty() const { return parts_.empty(); }
  // The offset and the bytes. There must be a part.
  const std::pair<const uint64_t, std::string>& first() const { return *parts_.begin(); }
  // Of the last part; 0 if there is none.
  uint64_t end() const;

  void put(uint64_t offset, std::string bytes);
  void forget(uint64_t from, uint64_t to);
  // `read` holds the file's own bytes from `offset` on.
  void lay_over(uint64_t offset, std::span<char> read) const;

 private:
  std::map<uint64_t, std::string> parts_;  // by offset; they do not overlap
};

}  // namespace kvorum::storage

// Spool: a buffered temporary file. It has no name, so not even a crash leaves it behind. The first
// error is kept, and later writes are dropped. Used by one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "net/fd.h"

namespace kvorum::server {

class Spool {
 public:
  // `may_grow` is asked before each write to the disk. Its error becomes the spool's.
  Spool(const std::string& folder, std::function<Status(uint64_t bytes)> may_grow);

  // Append to this, and call spill() regularly.
  std::string& buffer() { return buffer_; }
  // Writes the buffer if it is full. False after an error.
  bool spill();
  // Replaces bytes that were appended without a spill() between them.
  void overwrite(uint64_t offset, std::string_view bytes);
  Status flush();

  uint64_t size() const { return written_ + buffer_.size(); }
  // After flush().
  Result<std::string> read(uint64_t offset, size_t bytes) const;

 private:
  void write_at(uint64_t offset, std::string_view bytes);

  const std::function<Status(uint64_t bytes)> may_grow_;
  net::Fd file_;
  std::string buffer_;
  uint64_t written_ = 0;
  Status status_;
};

}  // namespace kvorum::server

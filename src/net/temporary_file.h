// TemporaryFile: a new file that is written at offsets. An error is only the system's text for its
// cause. Any thread, also several at once.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "net/fd.h"

namespace kvorum::net {

class TemporaryFile {
 public:
  // It has no name, so that not even a crash leaves it behind.
  static Result<TemporaryFile> create(const std::string& folder);
  // For a file that will be renamed. It replaces a file at `path`, and gets the permissions of
  // `model`. Without such a file, only its owner has access.
  static Result<TemporaryFile> create_like(const std::string& path, const std::string& model);

  Status write(uint64_t offset, std::string_view bytes) const;
  // Fills all of `bytes`.
  Status read(uint64_t offset, std::span<char> bytes) const;
  // Waits for the previous write-out and starts the next one, so that dirty pages do not pile up.
  Status write_out() const;
  Status sync() const;
  // Frees the space of a range. On a file system without holes, it is only freed at the end.
  void discard(uint64_t offset, uint64_t bytes) const;

 private:
  explicit TemporaryFile(Fd file) : file_(std::move(file)) {}

  Fd file_;
};

}  // namespace kvorum::net

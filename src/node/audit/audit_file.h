// AuditFile: appends lines to a file or a pipe, and follows the path when the file is renamed or
// removed. Its calls may block. One thread at a time.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "net/fd.h"

namespace kvorum::server {

class AuditFile {
 public:
  explicit AuditFile(std::string path) : path_(std::move(path)) {}

  // Opens the file, removes half a line that a crash has left, and returns the last lines.
  Result<std::string> recover();
  // Removes the lines that it has written from `lines`. After an error, pass the rest again.
  Status append(std::string_view& lines);
  Status sync();

 private:
  Status open();
  Status follow_path();
  bool cut_off(size_t bytes);
  Status failure(std::string_view action) const;

  const std::string path_;
  net::Fd fd_;
  size_t begun_bytes_ = 0;  // of the next line, which are written already
  bool unsynced_ = false;
  Status earlier_sync_;  // of a file that was rotated; sync() reports it
};

}  // namespace kvorum::server

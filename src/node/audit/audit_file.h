// AuditFile: appends lines to a file or a pipe, and follows the path when the file is renamed or
// removed. Its calls may block. One thread at a time.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/disk.h"
#include "base/result.h"
#include "net/fd.h"

namespace kvorum::server {

class AuditFile {
 public:
  AuditFile(std::string path, std::shared_ptr<const SpareRoom> room)
      : path_(std::move(path)), room_(std::move(room)) {}

  // Opens the file, removes half a line that a crash has left, and returns the last lines.
  Result<std::string> recover();
  // Removes the lines that it has written from `lines`. After an error, pass the rest again.
  Status append(std::string_view& lines);
  Status sync();

 private:
  Status open();
  Status follow_path();
  bool cut_off(size_t bytes);
  Status claim_room(uint64_t bytes);
  Status failure(std::string_view action) const;

  const std::string path_;
  const std::shared_ptr<const SpareRoom> room_;
  net::Fd fd_;
  uint64_t borrowed_bytes_ = 0;
  size_t begun_bytes_ = 0;  // of the next line, which are written already
  bool unsynced_ = false;
  Status earlier_sync_;  // of a file that was rotated; sync() reports it
};

}  // namespace kvorum::server

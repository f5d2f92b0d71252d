// FileSystem: the interface between the write-ahead log and a disk. The real one is POSIX. Tests
// and the simulator use one that fails, tears writes, fills up, and loses unsynced data. It covers
// only files: no clock, no threads, no logging.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::storage {

// A failed file operation. `number` is an errno; `message` names the operation and the path.
struct IoError {
  int number = 0;
  std::string message;
};

template <class T>
using IoResult = tl::expected<T, IoError>;
using IoStatus = IoResult<void>;

class File {
 public:
  virtual ~File() = default;
  virtual IoResult<uint64_t> size() = 0;
  // Reads `bytes` at `offset`. The result is shorter only at the end of the file.
  virtual IoResult<std::string> read(uint64_t offset, size_t bytes) = 0;
  // Returns the first position at or after `offset` that may hold anything but zeros, or size() if
  // there is none. May always return `offset`. Only valid for bytes that were synced.
  virtual IoResult<uint64_t> next_data(uint64_t offset) = 0;
  virtual IoStatus write(uint64_t offset, std::string_view bytes) = 0;
  // Reserves space up to `bytes`. Unwritten space reads as zeros. Fails with ENOSPC if the disk has
  // too little space.
  virtual IoStatus allocate(uint64_t bytes) = 0;
  virtual IoStatus truncate(uint64_t bytes) = 0;
  virtual IoStatus sync_data() = 0;
  // sync_data() in two halves. Between them the caller may do other work, but must not use any file
  // of this file system. False: it can't run in the background, so the second half does it all.
  virtual bool begin_sync_data() { return false; }
  // Called between the halves: waits for the disk, but no longer than this. Returns false if
  // finish_sync_data() would still have to wait.
  virtual bool sync_ends_within(std::chrono::milliseconds) { return true; }
  virtual IoStatus finish_sync_data() { return sync_data(); }

  // Whether begin_direct_write() may succeed.
  virtual bool writes_directly() { return false; }
  // write() and begin_sync_data() in one step, which bypasses the kernel's cache. Only `blocks`
  // become durable. They are whole blocks of allocated space, lie in a BlockBuffer, and must stay
  // unchanged until finish_sync_data() or the end of this object. False: nothing has happened.
  virtual bool begin_direct_write(uint64_t /*offset*/, std::string_view /*blocks*/) {
    return false;
  }
};

class FileSystem {
 public:
  virtual ~FileSystem() = default;
  enum class Mode : uint8_t { kOpenExisting, kCreateNew };
  virtual IoResult<std::unique_ptr<File>> open(const std::string& path, Mode mode) = 0;
  virtual IoResult<std::vector<std::string>> list(const std::string& folder) = 0;  // names, sorted
  virtual IoStatus make_folder(const std::string& folder) = 0;  // succeeds if it exists
  virtual IoStatus rename(const std::string& from, const std::string& to) = 0;
  virtual IoStatus remove(const std::string& path) = 0;
  virtual IoStatus sync_folder(const std::string& folder) = 0;
};

std::unique_ptr<FileSystem> make_posix_file_system();

// Writes zero bytes from offset `from` up to `to`.
IoStatus write_zeros(File& file, uint64_t from, uint64_t to);

}  // namespace kvorum::storage

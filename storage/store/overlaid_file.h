// OverlaidFile: a file of the engine, of which some parts are held in memory because the disk is
// full. The engine locks a page while it evicts it, so readers would wait for as long as that write
// waits for room. Held parts are like the kernel's cache: reads see them, a crash loses them, and
// they must be flushed before a sync. Used by any thread.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <mutex>
#include <span>

#include "storage/store/file_parts.h"

namespace kvorum::storage {

// Like system calls, the functions return a negative number and set errno if they fail.
class OverlaidFile {
 public:
  // The descriptor stays the caller's.
  explicit OverlaidFile(int descriptor) : descriptor_(descriptor) {}

  ssize_t read(uint64_t offset, std::span<char> into);
  // While any part is held, bytes that find no room are held too.
  ssize_t write(uint64_t offset, std::span<const char> bytes);
  // A write that needs no room on the disk.
  ssize_t hold(uint64_t offset, std::span<const char> bytes);
  off_t size();
  int truncate(uint64_t size);
  // Writes the held parts. A removed file keeps them, because nobody will open it again.
  int flush();

  // A removed file keeps its room until the engine has closed, and the engine cannot close without
  // writing. So this moves a part of a removed file to memory, and leaves a hole. Returns false if
  // the file still has a name, or nothing is left of it.
  bool give_room();

 private:
  bool is_removed() const;
  ssize_t write_to_disk(uint64_t offset, std::span<const char> bytes) const;
  // The caller must hold the mutex.
  ssize_t read_with_parts(uint64_t offset, std::span<char> into) const;

  const int descriptor_;
  std::atomic<bool> holds_{false};  // false: there are no parts, so the mutex is not needed
  std::mutex mutex_;
  FileParts parts_;
  uint64_t given_to_ = 0;  // see give_room()
};

}  // namespace kvorum::storage

// The room on a disk, and how much of the data folder's disk other files may take.
#pragma once

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"

namespace kvorum {

struct DiskSpace {
  static constexpr uint64_t kUnitBytesMax = 64 << 20;

  // What a node keeps free is a multiple of this, so that it follows the size of a small disk.
  uint64_t unit() const { return total == 0 ? kUnitBytesMax : std::min(total / 4, kUnitBytesMax); }
  // Kept for logging removals. Only a node that is out of memory takes a part of it.
  uint64_t floor() const { return unit() / 8 * 3; }

  uint64_t free = 0;
  uint64_t total = 0;  // 0: unknown
};

// Of the disk of `path`; nothing on failure (errno has the reason). Does not allocate.
std::optional<DiskSpace> disk_space(const char* path);
std::optional<uint64_t> free_disk_bytes(const std::string& path);
// The path itself, or the nearest folder above it that exists.
std::string existing_part_of(const std::string& path);

inline bool means_full_disk(int error_number) {
  return error_number == ENOSPC || error_number == EDQUOT;
}

// Asks Btrfs to overwrite the blocks of an empty file in place, or those of all new files in a
// folder. Otherwise each overwrite needs free space. Other file systems ignore this.
void overwrite_in_place(int file);

// The room on the data folder's disk that writes and removals do not need. Every file but the log
// and the store asks here before each part that it writes. Each answer measures the disk, so it
// also covers what others are writing. Any thread.
class SpareRoom {
 public:
  // Call this before other threads use the object. Without a folder, every check succeeds.
  void set_data_folder(std::string folder) { data_folder_ = std::move(folder); }
  void keep_free(uint64_t bytes) { kept_bytes_.store(bytes); }

  // `path` need not exist yet. On another disk, there is always room.
  Status check(const std::string& path, uint64_t bytes) const;
  bool shares_disk(const std::string& path) const;

 private:
  std::string data_folder_;
  std::atomic<uint64_t> kept_bytes_{0};
};

}  // namespace kvorum

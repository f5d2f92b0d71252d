#include "base/disk.h"

#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <filesystem>

namespace kvorum {

std::optional<DiskSpace> disk_space(const char* path) {
  struct statvfs disk {};
  if (::statvfs(path, &disk) != 0) return std::nullopt;
  return DiskSpace{uint64_t{disk.f_bavail} * disk.f_frsize,
                   uint64_t{disk.f_blocks} * disk.f_frsize};
}

std::optional<uint64_t> free_disk_bytes(const std::string& path) {
  const std::optional<DiskSpace> space = disk_space(path.c_str());
  return space ? std::optional(space->free) : std::nullopt;
}

std::string existing_part_of(const std::string& path) {
  std::error_code error;
  std::filesystem::path part = std::filesystem::absolute(path, error);
  while (!std::filesystem::exists(part, error) && part.has_relative_path()) {
    part = part.parent_path();
  }
  return part;
}

void overwrite_in_place(int file) {
  int flags = 0;
  if (::ioctl(file, FS_IOC_GETFLAGS, &flags) != 0 || (flags & FS_NOCOW_FL) != 0) return;
  flags |= FS_NOCOW_FL;
  ::ioctl(file, FS_IOC_SETFLAGS, &flags);
}

Status SpareRoom::check(const std::string& path, uint64_t bytes) const {
  const uint64_t kept = kept_bytes_.load();
  const uint64_t free = free_disk_bytes(data_folder_).value_or(UINT64_MAX);
  if (free >= kept + bytes || !shares_disk(path)) return ok();
  return fail(
      "the node's disk has no room for {}: {} MiB are free, and {} MiB are kept for writes. Free "
      "some space, or use another disk",
      path, free >> 20, kept >> 20);
}

// Subvolumes, datasets and overlays have their own device numbers, but report the same free space.
bool SpareRoom::shares_disk(const std::string& path) const {
  const std::string place = existing_part_of(path);
  struct stat own {};
  struct stat other {};
  if (::stat(data_folder_.c_str(), &own) != 0 || ::stat(place.c_str(), &other) != 0) return false;
  if (own.st_dev == other.st_dev) return true;
  const uint64_t before = free_disk_bytes(data_folder_).value_or(0);
  const DiskSpace there = disk_space(place.c_str()).value_or(DiskSpace());
  const uint64_t after = free_disk_bytes(data_folder_).value_or(0);
  return there.total != 0 && there.free >= std::min(before, after) &&
         there.free <= std::max(before, after);
}

}  // namespace kvorum

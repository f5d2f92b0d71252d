#include "base/file_memory.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "base/disk.h"

namespace kvorum {
namespace {

constexpr const char* kMemoryFilePrefix = "kvorum-memory-";

int open_nameless_file(const char* folder) {
  const int nameless = ::open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
  if (nameless >= 0) return nameless;
  std::array<char, PATH_MAX> path{};
  const int size =
      std::snprintf(path.data(), path.size(), "%s/%sXXXXXX", folder, kMemoryFilePrefix);
  if (size < 0 || size >= std::ssize(path)) return -1;
  const int file = ::mkostemp(path.data(), O_CLOEXEC);
  if (file >= 0) ::unlink(path.data());
  return file;
}

// A network file system only reports a full disk when the data reach its server.
bool fill_with_zeros(int file, size_t bytes) {
  static constexpr std::array<char, 64 << 10> kZeros{};
  while (bytes > 0) {
    const ssize_t written = ::write(file, kZeros.data(), std::min(bytes, kZeros.size()));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    bytes -= static_cast<size_t>(written);
  }
  return ::fdatasync(file) == 0;
}

// A write to a mapped hole on a full disk would raise SIGBUS.
bool reserve_file_blocks(int file, size_t bytes) {
  overwrite_in_place(file);
  if (::fallocate(file, 0, 0, static_cast<off_t>(bytes)) == 0) return true;
  return !means_full_disk(errno) && errno != EFBIG && fill_with_zeros(file, bytes);
}

}  // namespace

uint64_t file_memory_room(const char* folder, uint64_t spare_bytes) {
  const DiskSpace disk = disk_space(folder).value_or(DiskSpace());
  return disk.free - std::min(disk.free, std::max(spare_bytes, disk.floor() / 3));
}

char* map_file_memory(const char* folder, size_t bytes, uint64_t spare_bytes) {
  if (file_memory_room(folder, spare_bytes) < bytes) return nullptr;
  const int file = open_nameless_file(folder);
  if (file < 0) return nullptr;
  void* memory = MAP_FAILED;
  if (reserve_file_blocks(file, bytes)) {
    memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  }
  ::close(file);
  return memory == MAP_FAILED ? nullptr : static_cast<char*>(memory);
}

void remove_file_memory_leftovers(const std::string& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    if (at->path().filename().string().starts_with(kMemoryFilePrefix)) ::unlink(at->path().c_str());
  }
}

}  // namespace kvorum

// Where tests keep their files. They survive the death of a process but need not survive a power
// cut, so a file system in memory saves the wait for each sync.
#pragma once

#include <gtest/gtest.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>

namespace kvorum {

// These create an empty folder, which the caller removes. `parent` ends with a slash.
inline std::string new_folder_in(const std::string& parent) {
  std::string path = parent + "kvorum-test-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) throw std::runtime_error("cannot create " + path);
  return path;
}

// TEST_TMPDIR chooses another place.
inline std::string new_scratch_folder() {
  constexpr uint64_t kFreeBytesMin = uint64_t{2} << 30;  // a container often has only 64 MiB
  constexpr const char* kMemory = "/dev/shm/";
  struct statvfs room = {};
  const bool in_memory = std::getenv("TEST_TMPDIR") == nullptr && ::access(kMemory, W_OK) == 0 &&
                         ::statvfs(kMemory, &room) == 0 &&
                         room.f_bavail * room.f_frsize >= kFreeBytesMin;
  return new_folder_in(in_memory ? kMemory : ::testing::TempDir());
}

}  // namespace kvorum

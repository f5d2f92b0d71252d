// Mounts a small disk that a test can fill up.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <string>

#include "base/check.h"
#include "base/disk.h"
#include "tests/base/prerequisite.h"

namespace kvorum::storage {

// False if this process may not mount anything.
inline bool mount_small_disk(const std::string& folder, uint64_t mib) {
  const uid_t user = ::getuid();
  const gid_t group = ::getgid();
  // Root needs no user namespace. Other users become root in their own.
  if (::unshare(CLONE_NEWNS) != 0) {
    if (::unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0) return false;
    std::ofstream("/proc/self/uid_map") << "0 " << user << " 1";
    // Without a group, no file can be created.
    std::ofstream("/proc/self/setgroups") << "deny";
    std::ofstream("/proc/self/gid_map") << "0 " << group << " 1";
  }
  const std::string size = fmt::format("size={}m", mib);
  return ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
         ::mount("none", folder.c_str(), "tmpfs", 0, size.c_str()) == 0;
}

// Runs `test`, which uses CHECK, in a child process with a disk of `mib` MiB at `folder`.
inline void on_small_disk(const std::string& folder, uint64_t mib,
                          const std::function<void()>& test) {
  constexpr int kMayNotMount = 77;
  std::filesystem::create_directories(folder);
  const pid_t child = ::fork();
  if (child == 0) {
    if (!mount_small_disk(folder, mib)) ::_exit(kMayNotMount);
    test();
    ::_exit(0);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(child, &status, 0), child);
  ASSERT_TRUE(WIFEXITED(status));
  KVORUM_NEEDS(WEXITSTATUS(status) != kMayNotMount, "mount namespaces");
  EXPECT_EQ(WEXITSTATUS(status), 0);
}

// Creates a file that leaves this much room on its disk.
inline void fill_disk(const std::string& path, uint64_t bytes_left) {
  const uint64_t free = free_disk_bytes(std::filesystem::path(path).parent_path()).value();
  CHECK(free > bytes_left);
  const int file = ::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
  CHECK(file >= 0);
  CHECK(::posix_fallocate(file, 0, static_cast<off_t>(free - bytes_left)) == 0);
  CHECK(::close(file) == 0);
}

}  // namespace kvorum::storage

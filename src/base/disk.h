// Free disk space.
#pragma once

#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>

namespace kvorum {

// Bytes that can still be written to the disk of `path`; nothing on failure (errno has the reason).
std::optional<uint64_t> free_disk_bytes(const std::string& path);

inline bool means_full_disk(int error_number) {
  return error_number == ENOSPC || error_number == EDQUOT;
}

}  // namespace kvorum

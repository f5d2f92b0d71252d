#include "config/config.h"

#include <algorithm>

#include "base/machine_memory.h"
#include "config/text.h"

namespace kvorum {

namespace {

constexpr uint64_t kGiB = uint64_t{1} << 30;
// What is used by default on a small machine.
constexpr uint64_t kCacheBytesMin = uint64_t{256} << 20;
constexpr uint64_t kPendingBytesMin = uint64_t{256} << 20;
constexpr uint64_t kRowCacheShare = 8;

}  // namespace

std::string backup_folder_of(const Config& config) {
  if (!config.node.backup_dir.empty()) return config::whole_path(config.node.backup_dir);
  return config::whole_path(config.node.data_dir).string() + "-backups";
}

uint64_t cache_bytes_of(const Config& config) {
  if (config.storage.cache_bytes != 0) return config.storage.cache_bytes;
  static const uint64_t machine = machine_memory_bytes();
  const uint64_t share = machine > kGiB ? (machine - kGiB) / 2 : 0;
  return std::max(config.embedded ? std::min(share, kGiB) : share, kCacheBytesMin);
}

uint64_t row_cache_bytes_of(const Config& config) {
  return cache_bytes_of(config) / kRowCacheShare;
}

uint64_t pending_bytes_max_of(const Config& config) {
  if (config.server.max_pending_bytes != 0) return config.server.max_pending_bytes;
  return std::max(cache_bytes_of(config) / 4, kPendingBytesMin);
}

const char* to_string(LogLevel level) {
  constexpr const char* kNames[] = {"trace", "debug",    "info", "warning",
                                    "error", "critical", "off"};
  return kNames[static_cast<size_t>(level)];
}

const char* to_string(Consistency consistency) {
  constexpr const char* kNames[] = {"lease", "linearizable", "eventual"};
  return kNames[static_cast<size_t>(consistency)];
}

}  // namespace kvorum

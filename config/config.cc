#include "config/config.h"

#include <algorithm>

#include "base/file_text.h"
#include "base/machine_cores.h"
#include "base/machine_memory.h"
#include "config/text.h"

namespace kvorum {

namespace {

constexpr uint64_t kGiB = uint64_t{1} << 30;
// The defaults are at least these, if the machine has the memory.
constexpr uint64_t kCacheBytesMin = uint64_t{256} << 20;
// A reply may take half of it, and the longest string has 512 MiB.
constexpr uint64_t kPendingBytesMin = uint64_t{1280} << 20;

uint64_t machine_bytes() {
  static const uint64_t bytes = machine_memory_bytes();
  return bytes;
}

}  // namespace

std::string backup_folder_of(const Config& config) {
  if (!config.node.backup_dir.empty()) return config::whole_path(config.node.backup_dir);
  return config::whole_path(config.node.data_dir).string() + "-backups";
}

bool wants_members(const Config& config) {
  const Config::Raft& raft = config.raft;
  return raft.peer_port != 0 || !raft.join.empty() || !raft.secret.empty() ||
         !raft.advertise.empty() || !config.tls.peer_ca_file.empty();
}

uint32_t io_threads_of(const Config& config, uint32_t cores) {
  constexpr uint64_t kThreadsMax = 8;
  if (config.server.io_threads != 0) return config.server.io_threads;
  if (config.embedded) return 1;
  const uint64_t wanted =
      std::min<uint64_t>((cores - 1) / 2, cache_bytes_of(config) / kCacheBytesMin);
  return static_cast<uint32_t>(std::clamp<uint64_t>(wanted, 1, kThreadsMax));
}

uint32_t io_threads_of(const Config& config) {
  static const uint32_t cores = machine_cores();
  return io_threads_of(config, cores);
}

uint32_t long_read_threads_of(const Config& config) {
  return std::min(io_threads_of(config), 4U);
}

uint64_t cache_bytes_of(const Config& config) {
  if (config.storage.cache_bytes != 0) return config.storage.cache_bytes;
  const uint64_t share = machine_bytes() > kGiB ? (machine_bytes() - kGiB) / 2 : 0;
  return std::max(config.embedded ? std::min(share, kGiB) : share,
                  std::min(kCacheBytesMin, machine_bytes() / 2));
}

// The parts of the log's memory are rarely full at the same time (log_memory.h).
uint64_t store_bytes_of(const Config& config) {
  constexpr uint64_t kProgramBytes = 24 << 20;  // code, stacks and buffers of an idle node
  const uint64_t cache = cache_bytes_of(config);
  return cache - std::min(cache / 8 * 3, kGiB / 2) - std::min(cache / 4, kProgramBytes);
}

uint64_t pending_bytes_max_of(const Config& config) {
  if (config.server.max_pending_bytes != 0) return config.server.max_pending_bytes;
  const uint64_t usual = config.storage.cache_bytes == 0 ? kPendingBytesMin : kCacheBytesMin;
  return std::max(cache_bytes_of(config) / 4, std::min(usual, machine_bytes() / 4));
}

uint64_t dns_bytes_of(const Config& config) {
  if (config.dns.cache_bytes != 0) return config.dns.cache_bytes;
  return std::max(cache_bytes_of(config) / 2, kCacheBytesMin);
}

std::string verbatim_secret(const Config& config, const std::string& path,
                            const std::string& secret) {
  const auto found = config.verbatim_secrets.find(path);
  if (found == config.verbatim_secrets.end()) return secret;
  const std::string_view line = line_with_secret(found->second);
  return meant_secret(line) == secret ? std::string(line) : secret;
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

#include "config/log_memory.h"

#include <algorithm>

namespace kvorum {

LogMemory log_memory_of(const Config& config) {
  const uint64_t cache = cache_bytes_of(config);
  const auto share = [cache](uint64_t divisor, uint64_t mib_min, uint64_t mib_max) {
    return std::clamp(cache / divisor, mib_min << 20, mib_max << 20);
  };
  const auto option_or = [](uint64_t option, uint64_t otherwise) {
    return option != 0 ? option : otherwise;
  };
  const uint64_t loops = io_threads_of(config);
  return {
      .inflight_bytes = option_or(config.server.max_inflight_bytes, share(16 * loops, 1, 64)),
      .uncommitted_bytes = option_or(config.raft.max_uncommitted_bytes, share(8, 4, 64)),
      .tail_bytes = option_or(config.raft.max_tail_bytes, share(8, 4, 128)),
      // More than the core has in flight to a peer.
      .unsent_bytes = share(4, 16, 64),
      .event_bytes = share(8, 8, 1024),
      .replayed_bytes =
          std::min(config.storage.checkpoint_log_bytes, std::max<uint64_t>(cache / 2, 16 << 20)),
  };
}

}  // namespace kvorum

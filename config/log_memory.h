// How much memory writes may take outside the store, from their arrival until the log drops them.
// Each limit is a share of the cache, unless its option is set. One write of any size always
// passes.
#pragma once

#include <cstdint>

#include "config/config.h"

namespace kvorum {

struct LogMemory {
  uint64_t inflight_bytes = 0;     // server.max_inflight_bytes, for each client loop
  uint64_t uncommitted_bytes = 0;  // raft.max_uncommitted_bytes
  uint64_t tail_bytes = 0;         // raft.max_tail_bytes
  uint64_t unsent_bytes = 0;       // on the link to one peer
  uint64_t event_bytes = 0;        // of the events that wait for a client loop
  // storage.checkpoint_log_bytes, limited because a start reads all of that into memory.
  uint64_t replayed_bytes = 0;
};

LogMemory log_memory_of(const Config& config);

}  // namespace kvorum

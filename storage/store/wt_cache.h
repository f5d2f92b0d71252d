// WtCache: sets the size of the engine's cache, and keeps a full cache from stopping anybody.
// A thread that finds the cache full waits for an eviction, but a page with a cursor on it cannot
// be evicted. So one huge value could make its own reader wait forever. A thread of this class
// notices that, and enlarges the cache for a moment.
#pragma once

#include <wiredtiger.h>

#include <atomic>
#include <cstdint>
#include <optional>

#include "storage/store/store_thread.h"

namespace kvorum::storage {

class WtCache {
 public:
  // Must be destroyed before the connection closes.
  explicit WtCache(WT_CONNECTION* connection);
  ~WtCache();
  WtCache(const WtCache&) = delete;
  WtCache& operator=(const WtCache&) = delete;

  // Takes effect soon.
  void resize(uint64_t bytes) { wanted_bytes_.store(bytes); }

 private:
  struct Look {
    uint64_t size = 0;
    uint64_t used = 0;
    uint64_t evictions = 0;

    // Threads wait from `eviction_trigger` on, which is a little more.
    bool is_full() const { return used > size / 10 * 9; }
  };

  std::optional<Look> look();
  void adjust();

  WT_CONNECTION* const connection_;
  WT_SESSION* session_ = nullptr;
  WT_CURSOR* statistics_ = nullptr;
  std::atomic<uint64_t> wanted_bytes_{0};
  Look before_;
  int enlarged_for_ = 0;  // so many more looks
  StoreThread thread_;
};

}  // namespace kvorum::storage

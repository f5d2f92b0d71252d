// DiskRoom: what the store's files take and need, and whether the disk has room for a write-back or
// a checkpoint. Neither can stop halfway, and if the disk filled up during one, all threads would
// have to wait. stats() and limit() are for any thread; the others need the store's disk lock.
#pragma once

#include <atomic>
#include <cstdint>

#include "storage/store/store.h"
#include "storage/store/store_engine.h"
#include "storage/working_set/versions.h"

namespace kvorum::storage {

class DiskRoom {
 public:
  DiskRoom(StoreEngine& engine, const StoreOptions& options) : engine_(engine), options_(options) {}

  // Without the counts of checkpoints, and the memory of the working set. Never waits.
  StoreStats stats(const Unwritten& unwritten);

  // Scattered changes rewrite far more than their own size, so only some may pile up.
  struct Limit {
    uint64_t unwritten_rows = UINT64_MAX;
    // Only a checkpoint frees the old places of the pages that were written.
    bool wants_checkpoint = false;
  };
  Limit limit() const;

  // Whether these changes can be written back, and what the engine has then can be written.
  Status check_for(const Unwritten& unwritten, bool has_keys);
  // Whether the last of these checks found all keys removed, and no checkpoint has followed. Pages
  // that become empty are not written, so such changes need hardly any room.
  bool is_emptied() const { return is_emptied_.load(); }
  bool replays() const { return options_.is_replayed != nullptr && !options_.is_replayed->load(); }
  Status check_for_checkpoint();

  // `removed_bytes`: StoreEngine::removed_bytes() before it. Returns the size of the files.
  uint64_t note_checkpoint(uint64_t removed_bytes);
  // Not part of stats(), because the statistics of a table may have to wait for a checkpoint.
  void measure_reusable();

 private:
  Status check(uint64_t more_bytes);
  bool checkpoint_fits(const StoreStats& stats);
  bool has_free(uint64_t bytes) const;

  StoreEngine& engine_;
  const StoreOptions& options_;
  std::atomic<uint64_t> checkpointed_file_bytes_{0};
  std::atomic<uint64_t> reusable_bytes_{0};
  std::atomic<uint64_t> removed_at_checkpoint_{0};
  std::atomic<bool> is_emptied_{false};
};

}  // namespace kvorum::storage

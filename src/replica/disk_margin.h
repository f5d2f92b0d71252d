// DiskMargin: how much of the disk must be free for clients to add data. That is
// storage.min_free_bytes and the changes that are not in the store's files yet, less the room that
// removals have made within these files since the disk became low. The disk may never get that room
// back: the engine does not shorten a file by less than a tenth, and does not join pages that are
// partly empty. But later writes use it.
// Owned by the control loop.
#pragma once

#include <cstdint>
#include <optional>

#include "replica/node_state.h"
#include "storage/store/store.h"

namespace kvorum::replica {

// The size of the file that reserves disk space (DiskWatch), besides the margin.
uint64_t reserve_bytes_for(const storage::StoreStats& stats, uint64_t min_free_bytes);

class DiskMargin {
 public:
  explicit DiskMargin(NodeState& state) : state_(state) {}

  // Called regularly. Sets NodeState::disk_tight, and returns the margin: at least half of
  // `min_free_bytes`, and what the engine needs.
  uint64_t look(const storage::StoreStats& stats, uint64_t min_free_bytes);

 private:
  // What has happened since the disk became low. It ends when there is ample room again.
  struct Shortage {
    uint64_t reusable_least = 0;
    uint64_t removed = 0;  // less what was written after it
    uint64_t removed_most = 0;
  };

  void follow_shortage(const storage::StoreStats& stats, uint64_t min_free_bytes);
  uint64_t room_made(const storage::StoreStats& stats, uint64_t min_free_bytes) const;

  NodeState& state_;
  std::optional<Shortage> shortage_;
  // At the last look.
  bool low_ = false;
  uint64_t removed_ = 0;
  uint64_t logged_ = 0;
  uint64_t reusable_ = 0;
};

}  // namespace kvorum::replica

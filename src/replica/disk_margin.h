// DiskMargin: how much of the disk must be free for clients to add data. That is
// storage.min_free_bytes, less the room that removals have made within the store's files since the
// disk became low. The disk may never get that room back: the engine does not shorten a file by
// less than a tenth, and does not join pages that are partly empty. But later writes use it.
// Owned by the control loop.
#pragma once

#include <cstdint>

#include "replica/node_state.h"
#include "storage/store.h"

namespace kvorum::replica {

class DiskMargin {
 public:
  explicit DiskMargin(const NodeState& state) : state_(state) {}

  // Called regularly. At least a quarter of `min_free_bytes`, and what the engine needs.
  uint64_t bytes_to_keep_free(const storage::StoreStats& stats, uint64_t min_free_bytes);

 private:
  void follow_removals(const storage::StoreStats& stats, bool has_room);

  const NodeState& state_;
  uint64_t reusable_before_ = 0;  // the least in the files since the disk last had room
  uint64_t removed_net_ = 0;      // removed since then, less what was written after it
  uint64_t removed_seen_ = 0;
  uint64_t logged_seen_ = 0;
};

}  // namespace kvorum::replica

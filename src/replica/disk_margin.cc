#include "replica/disk_margin.h"

#include <algorithm>
#include <utility>

namespace kvorum::replica {

uint64_t DiskMargin::bytes_to_keep_free(const storage::StoreStats& stats, uint64_t min_free_bytes) {
  follow_removals(stats, !state_.disk_low.load() && stats.disk_bytes_free >= min_free_bytes);
  const uint64_t reusable = stats.file_bytes_reusable;
  // Neither is certain to fit the next write, which may go to another table or page. The limits
  // are separate, so that free blocks still count after writes have missed the room within pages.
  const uint64_t in_blocks = std::min(reusable - reusable_before_, min_free_bytes / 2);
  const uint64_t in_pages = std::min(removed_net_, min_free_bytes / 4);
  // Otherwise the next checkpoint would take it out of the margin, and removals would have to make
  // up for that first.
  const uint64_t unwritten = stats.cache_bytes_dirty - std::min(stats.cache_bytes_dirty, reusable);
  return std::max(min_free_bytes - in_blocks - in_pages + unwritten, stats.disk_bytes_needed);
}

// The log's growth stands for what was written.
void DiskMargin::follow_removals(const storage::StoreStats& stats, bool has_room) {
  const uint64_t logged_now = state_.wal_appended_bytes.load();
  const uint64_t logged = logged_now - std::exchange(logged_seen_, logged_now);
  const uint64_t removed = stats.removed_bytes - std::exchange(removed_seen_, stats.removed_bytes);
  if (has_room) {
    reusable_before_ = stats.file_bytes_reusable;
    removed_net_ = 0;
    return;
  }
  reusable_before_ = std::min(reusable_before_, stats.file_bytes_reusable);
  removed_net_ = std::min(removed_net_ + removed, stats.file_bytes);
  removed_net_ -= std::min(removed_net_, logged);
}

}  // namespace kvorum::replica

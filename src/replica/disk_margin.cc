#include "replica/disk_margin.h"

#include <algorithm>
#include <utility>

namespace kvorum::replica {

namespace {

// More than the pages that one entry changes, or all entries between two looks.
constexpr uint64_t kBurstBytesMax = 1 << 30;

}  // namespace

// It has to take the changed pages in the engine's cache, which grows with the files.
uint64_t reserve_bytes_for(const storage::StoreStats& stats, uint64_t min_free_bytes) {
  const uint64_t mib = std::clamp<uint64_t>(stats.file_bytes / 16 >> 20, 32, 64);
  return std::min(min_free_bytes, mib << 20);
}

uint64_t DiskMargin::look(const storage::StoreStats& stats, uint64_t min_free_bytes) {
  follow_shortage(stats, min_free_bytes);
  // Otherwise the next checkpoint would take them out of the margin, and removals would have to
  // make up for that first.
  const uint64_t unwritten =
      stats.cache_bytes_dirty - std::min(stats.cache_bytes_dirty, stats.file_bytes_reusable);
  const uint64_t margin = std::max(min_free_bytes + unwritten - room_made(stats, min_free_bytes),
                                   stats.disk_bytes_needed);
  const uint64_t burst = std::min(stats.file_bytes + 2 * unwritten, kBurstBytesMax);
  state_.disk_tight.store(low_ || stats.disk_bytes_free < margin + burst);
  state_.disk_room_bytes.store(stats.disk_bytes_free -
                               std::min(stats.disk_bytes_free, min_free_bytes));
  return margin;
}

void DiskMargin::follow_shortage(const storage::StoreStats& stats, uint64_t min_free_bytes) {
  const bool low = state_.disk_low.load();
  const bool was_low = std::exchange(low_, low);
  const uint64_t logged_now = state_.wal_appended_bytes.load();
  const uint64_t logged = logged_now - std::exchange(logged_, logged_now);
  const uint64_t removed = stats.removed_bytes - std::exchange(removed_, stats.removed_bytes);
  const uint64_t reusable_before = std::exchange(reusable_, stats.file_bytes_reusable);
  // Checkpoints and log segments move the free space back and forth across the minimum.
  if (!low && stats.disk_bytes_free >= 2 * min_free_bytes) shortage_.reset();
  if (low && !shortage_) shortage_ = Shortage{.reusable_least = reusable_before};
  state_.disk_marginal.store(shortage_.has_value());
  if (!shortage_) return;
  Shortage& shortage = *shortage_;
  shortage.reusable_least = std::min(shortage.reusable_least, stats.file_bytes_reusable);
  shortage.removed = std::min(shortage.removed + removed, stats.file_bytes);
  // The log's growth stands for what was added, unless clients could add nothing.
  if (!low || !was_low) shortage.removed -= std::min(shortage.removed, logged);
  shortage.removed_most = std::max(shortage.removed_most, shortage.removed);
}

// This room is not certain to fit the next write, which may go to another table or page. Gaps
// within pages count for less, so that free blocks still help after writes have missed those.
uint64_t DiskMargin::room_made(const storage::StoreStats& stats, uint64_t min_free_bytes) const {
  if (!shortage_) return 0;
  const uint64_t in_blocks = stats.file_bytes_reusable - shortage_->reusable_least;
  const uint64_t in_pages = std::min(shortage_->removed_most, min_free_bytes / 4);
  return std::min(in_blocks + in_pages, min_free_bytes / 2);
}

}  // namespace kvorum::replica

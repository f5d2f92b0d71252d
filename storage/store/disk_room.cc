#include "storage/store/disk_room.h"

#include <algorithm>
#include <string>
#include <vector>

#include "storage/store/store_folder.h"
#include "storage/store/store_tables.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {
namespace {

// Space that a checkpoint needs besides the dirty pages: for internal pages, block lists, metadata.
constexpr uint64_t kDiskSlack = uint64_t{8} << 20;
// The part of it that can't go into the free blocks of a table.
constexpr uint64_t kMetadataBytes = uint64_t{1} << 20;
// Enough for the checkpoint of tables that were emptied.
constexpr uint64_t kEmptiedBytes = 256 << 10;

// The most that changing one short row rewrites.
constexpr uint64_t kPageBytesMax = 16 << 10;
constexpr uint64_t kUnwrittenRowsMin = 4096;

uint64_t bytes_on_disk(uint64_t dirty_bytes) {
  return dirty_bytes + dirty_bytes / 8;
}

struct TableSpace {
  uint64_t dirty_bytes = 0;
  uint64_t reusable_bytes = 0;
};

std::vector<TableSpace> space_of_tables(WtConnection& connection) {
  WtSession session(connection);
  std::vector<TableSpace> spaces;
  for (const char* table : tables_of(connection)) {
    const std::string uri = fmt::format("statistics:{}", table);
    WtWalk walk(session, uri.c_str());
    spaces.push_back({statistic_of(walk.get(), WT_STAT_DSRC_CACHE_BYTES_DIRTY),
                      statistic_of(walk.get(), WT_STAT_DSRC_BLOCK_REUSE_BYTES)});
  }
  return spaces;
}

void read_cache_statistics(WtConnection& connection, StoreStats& stats) {
  WtSession session(connection);
  WtWalk walk(session, "statistics:");
  stats.cache_bytes_used = statistic_of(walk.get(), WT_STAT_CONN_CACHE_BYTES_INUSE);
  stats.cache_bytes_dirty = statistic_of(walk.get(), WT_STAT_CONN_CACHE_BYTES_DIRTY);
}

}  // namespace

StoreStats DiskRoom::stats(const Unwritten& unwritten) {
  StoreStats stats;
  // The caller may be reading, so this must never wait. There are no cache statistics while the
  // engine is being replaced.
  if (engine_.try_enter()) {
    read_cache_statistics(engine_.connection(), stats);
    engine_.leave();
  }
  stats.file_bytes = folder_bytes(options_.folder);
  stats.file_bytes_reusable = reusable_bytes_.load();
  stats.disk_bytes_free = free_store_bytes(options_.folder);
  stats.is_emptied = is_emptied();
  const uint64_t checkpointed = removed_at_checkpoint_.load();  // first, so that it is not ahead
  stats.removed_bytes = engine_.removed_bytes().load();
  const uint64_t removed = std::min(stats.removed_bytes - checkpointed, stats.cache_bytes_dirty);
  stats.cache_bytes_dirty += unwritten.bytes;
  stats.page_bytes_unwritten = std::min(unwritten.rows * kPageBytesMax, stats.file_bytes);
  stats.disk_bytes_needed = bytes_on_disk(stats.cache_bytes_dirty) + kDiskSlack;
  stats.disk_bytes_needed_min =
      bytes_on_disk(stats.cache_bytes_dirty - removed - unwritten.erasure_bytes) + kDiskSlack;
  return stats;
}

DiskRoom::Limit DiskRoom::limit() const {
  const uint64_t half_free = free_store_bytes(options_.folder) / 2;
  const uint64_t spare = half_free + reusable_bytes_.load() / 4;
  const uint64_t file_bytes = folder_bytes(options_.folder);
  if (file_bytes <= spare) return {};
  return {.unwritten_rows = std::max(spare / kPageBytesMax, kUnwrittenRowsMin),
          .wants_checkpoint = file_bytes > checkpointed_file_bytes_.load() + half_free};
}

// A few rows stay in the engine's cache, and their pages can then be judged exactly. But during the
// replay, nobody could make room if those pages did not fit. Without room for any checkpoint, they
// would only hold up the one way out, which is to empty the tables.
Status DiskRoom::check_for(const Unwritten& unwritten, bool has_keys) {
  const uint64_t bytes = unwritten.put_bytes();
  is_emptied_.store(!has_keys && bytes <= kDiskSlack && folder_bytes(options_.folder) > kDiskSlack);
  if (bytes > kDiskSlack) return check(bytes);
  if (is_emptied() && has_free(bytes + kEmptiedBytes)) return ok();
  if (options_.is_replayed == nullptr) return ok();  // not a node, so nobody will remove anything
  const uint64_t gaps = std::min(reusable_bytes_.load() / 2, kDiskSlack - kMetadataBytes);
  return !replays() && has_free(kDiskSlack - gaps) ? ok() : check(bytes);
}

Status DiskRoom::check_for_checkpoint() {
  Status fits = check(0);
  return !fits && is_emptied() && has_free(kEmptiedBytes) ? ok() : fits;
}

bool DiskRoom::has_free(uint64_t bytes) const {
  const auto has = [&] { return free_store_bytes(options_.folder) >= bytes; };
  return has() || (options_.free_reserve && options_.free_reserve() && has());
}

// Whether there is room for what the engine has not written, and for so many bytes of rows.
Status DiskRoom::check(uint64_t more_bytes) {
  StoreStats now;
  const auto fits = [&] {
    now = stats({});
    const uint64_t more = bytes_on_disk(more_bytes);
    const uint64_t growth = more - std::min(more, now.file_bytes_reusable / 2);
    if (growth > now.disk_bytes_free) return false;
    StoreStats after = now;
    after.disk_bytes_free -= growth;
    return checkpoint_fits(after);
  };
  if (fits()) return ok();
  // After a start, the free blocks are not known yet.
  if (checkpointed_file_bytes_.load() == 0) {
    measure_reusable();
    if (fits()) return ok();
  }
  if (options_.free_reserve && options_.free_reserve() && fits()) return ok();
  return fail("no checkpoint in {}: it may need {} MiB and the disk has {} MiB left",
              options_.folder, (now.disk_bytes_needed_min + bytes_on_disk(more_bytes)) >> 20,
              now.disk_bytes_free >> 20);
}

// Pages go into the free blocks of their file first. If that did not count, files that have grown
// to fill the disk would never get the checkpoint with which a compaction begins.
bool DiskRoom::checkpoint_fits(const StoreStats& stats) {
  if (stats.disk_bytes_free >= stats.disk_bytes_needed_min) return true;
  uint64_t growth = 0;
  uint64_t unused = 0;
  for (const TableSpace& table : space_of_tables(engine_.connection())) {
    const uint64_t pages = bytes_on_disk(table.dirty_bytes);
    // Half, because a gap may be too short for a page.
    const uint64_t gaps = table.reusable_bytes / 2;
    growth += pages - std::min(pages, gaps);
    unused += gaps - std::min(pages, gaps);
  }
  return stats.disk_bytes_free >=
         growth + kDiskSlack - std::min(unused, kDiskSlack - kMetadataBytes);
}

uint64_t DiskRoom::note_checkpoint(uint64_t removed_bytes) {
  removed_at_checkpoint_.store(removed_bytes);
  is_emptied_.store(false);
  measure_reusable();
  const uint64_t file_bytes = folder_bytes(options_.folder);
  checkpointed_file_bytes_.store(file_bytes);
  return file_bytes;
}

void DiskRoom::measure_reusable() {
  uint64_t bytes = 0;
  for (const TableSpace& table : space_of_tables(engine_.connection())) {
    bytes += table.reusable_bytes;
  }
  reusable_bytes_.store(bytes);
}

}  // namespace kvorum::storage

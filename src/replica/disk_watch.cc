#include "replica/disk_watch.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/compartment.h"
#include "base/logger.h"
#include "base/overflow.h"
#include "state/work_limits.h"
#include "storage/store/store_folder.h"

namespace kvorum::replica {

namespace {

constexpr uint64_t kLookAfterBytes = 2 << 20;
// Data takes more than twice as much space in the store as in the log, because whole pages are
// written.
constexpr uint64_t kStoreFactor = 3;
// Enough to open the folder: for a few small files and the engine's own records.
constexpr uint64_t kBeginBytes = 16 << 20;
// The part of the reserve that is kept for a start, which writes less than a tenth of it.
constexpr uint64_t kStartBytes = 1 << 20;

// More than the pages that one entry changes, or all entries between two looks.
constexpr uint64_t kBurstBytesMax = 1 << 30;
constexpr uint64_t kRoomBytesMin = 2 << 20;

constexpr std::chrono::milliseconds kWait{50};
constexpr std::chrono::seconds kLowAfterWait{2};
constexpr std::chrono::seconds kPatienceOfStop{2};

int64_t now_ns() {
  return SystemClock().monotonic().count();
}

}  // namespace

// It has to take the changed pages in the engine's cache, which grows with the files.
uint64_t reserve_bytes_for(DiskSpace disk, uint64_t file_bytes, uint64_t min_free_bytes) {
  const uint64_t whole_mib = file_bytes / 16 >> 20 << 20;
  return std::min(min_free_bytes, std::clamp(whole_mib, disk.unit() / 2, disk.unit()));
}

DiskWatch::DiskWatch(std::string folder, NodeState& state, std::string backup_folder)
    : folder_(std::move(folder)), backup_folder_(std::move(backup_folder)), state_(state) {
  std::error_code missing;
  const uint64_t bytes = std::filesystem::file_size(folder_ + "/reserve", missing);
  state_.reserve_bytes.store(missing ? 0 : bytes);
}

bool DiskWatch::begin() {
  state_.spare_room->set_data_folder(folder_);
  backups_share_disk_ = !backup_folder_.empty() && state_.spare_room->shares_disk(backup_folder_);
  const bool is_full = free_disk_bytes(folder_).value_or(kBeginBytes) < kBeginBytes;
  if (is_full && give_up_reserve()) {
    log_warning("the disk of {} is full: its reserve is used to start", folder_);
  }
  state_.disk_free_bytes.store(free_disk_bytes(folder_).value_or(0));
  return is_full;
}

storage::StoreStats DiskWatch::measure(storage::Store& store, uint64_t min_free_bytes,
                                       bool wants_reserve) {
  const std::optional<uint64_t> used = state_.space.used();  // first, so that no write is missed
  const storage::StoreStats stats = store.stats();
  const DiskSpace disk = disk_space(folder_.c_str()).value_or(DiskSpace());
  state_.disk_free_bytes.store(stats.disk_bytes_free);
  state_.disk_floor_bytes.store(disk.floor());
  state_.disk_used_bytes.store(stats.file_bytes + stats.redo_bytes + state_.wal_bytes.load());
  state_.store_file_bytes.store(stats.file_bytes);
  state_.store_dirty_bytes.store(stats.cache_bytes_dirty);
  if (low_ != state_.disk_low.load()) blame_backups(stats.file_bytes);
  is_emptied_ = stats.is_emptied;
  const uint64_t reserve_bytes =
      wants_reserve ? reserve_bytes_for(disk, stats.file_bytes, min_free_bytes) : 0;
  keep_free(follow_margin(stats, min_free_bytes), reserve_bytes);
  // Other files stop a little earlier than writes, which go on while such a file is written.
  const uint64_t needed = bytes_min_.load() + disk.unit() / 2;
  const uint64_t kept = needed - std::min(needed, state_.reserve_bytes.load());
  state_.spare_room->keep_free(kept);
  overflow::keep_free(kept);
  OwnRoom own = room_for_budget(disk, min_free_bytes, reserve_bytes);
  own.used = used;
  state_.space.measured(own);
  return stats;
}

// After much was logged, wrote() would judge far too cautiously.
bool DiskWatch::is_measure_due() const {
  const std::optional<OwnRoom> own = state_.space.own();
  if (own && own->used && own->room > 0 && state_.space.used() > *own->used + own->room / 4) {
    return true;
  }
  return written_.load() > std::max(state_.disk_room_bytes.load() / 32, kLookAfterBytes / 2);
}

uint64_t DiskWatch::follow_margin(const storage::StoreStats& stats, uint64_t min_free_bytes) {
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

void DiskWatch::follow_shortage(const storage::StoreStats& stats, uint64_t min_free_bytes) {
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
uint64_t DiskWatch::room_made(const storage::StoreStats& stats, uint64_t min_free_bytes) const {
  if (!shortage_) return 0;
  const uint64_t in_blocks = stats.file_bytes_reusable - shortage_->reusable_least;
  const uint64_t in_pages = std::min(shortage_->removed_most, min_free_bytes / 4);
  return std::min(in_blocks + in_pages, min_free_bytes / 2);
}

void DiskWatch::keep_free(uint64_t margin, uint64_t reserve_bytes) {
  bytes_min_.store(margin + reserve_bytes);
  written_.store(0);
  judge(margin + reserve_bytes);
  // The checkpoint of an emptied store may need the last of the reserve, and gives it back.
  const uint64_t start_bytes = is_emptied_ ? 0 : std::min(kStartBytes, reserve_bytes / 2);
  start_bytes_.store(start_bytes);
  if (!state_.disk_low.load()) resize_reserve(reserve_bytes);
  // A file system may not hand out its last blocks.
  uint64_t wanted = state_.reserve_bytes.load() < start_bytes ? std::min(start_bytes, room()) : 0;
  while (wanted > state_.reserve_bytes.load() && !resize_reserve(wanted)) wanted /= 2;
}

// Half, because a large write may be on the disk twice: spilled, and in the store. While the disk
// is not low, ordinary writes must fit, so they may take a part of the margin. The spare ends above
// the floor, and leaves room for the whole reserve, even if a checkpoint has borrowed that. It also
// counts what is not written yet, or it would be renewed without limit while changes accumulate.
OwnRoom DiskWatch::room_for_budget(DiskSpace disk, uint64_t min_free_bytes,
                                   uint64_t reserve_bytes) const {
  const uint64_t free = room();
  const uint64_t margin = bytes_min_.load();
  const uint64_t above_margin = free - std::min(free, margin);
  const uint64_t of_margin = std::max(std::min(min_free_bytes, disk.unit()) / 4, kRoomBytesMin);
  const uint64_t never_spare = disk.unit() / 2 + reserve_bytes + state_.store_dirty_bytes.load();
  return {.room = state_.disk_low.load() ? 0 : above_margin / 2 + of_margin,
          .spare = std::min(free - std::min(free, never_spare), disk.unit()) / 4,
          .lacking = margin - std::min(margin, free)};
}

// Earlier versions let backups fill the disk, and so can programs that copy them there.
void DiskWatch::blame_backups(uint64_t file_bytes) {
  uint64_t bytes = 0;
  if (backups_share_disk_ && state_.disk_low.load()) {
    for (const std::string& name :
         storage::names_in(backup_folder_).value_or(std::vector<std::string>())) {
      bytes += storage::folder_bytes(fmt::format("{}/{}/store", backup_folder_, name));
    }
  }
  state_.backups_fill_disk.store(bytes > file_bytes);
  if (bytes <= file_bytes) return;
  log_error("backups take {} MiB of the full disk: remove old ones from {}", bytes >> 20,
            backup_folder_);
}

// Changes nothing if the disk has no room, or another thread is changing the file. A file system
// that cannot allocate space without writing to it has no reserve, because that would take long.
bool DiskWatch::resize_reserve(uint64_t bytes) {
  if (state_.reserve_bytes.load() == bytes) return true;
  if (resizes_reserve_.exchange(true)) return false;
  const uint64_t before = state_.reserve_bytes.load();
  const std::string path = folder_ + "/reserve";
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
  const auto size = static_cast<off_t>(bytes);
  const bool done =
      file >= 0 && (bytes > before ? ::fallocate(file, 0, 0, size) : ::ftruncate(file, size)) == 0;
  // Others need what was allocated before the disk was full.
  if (file >= 0 && !done) (void)!::ftruncate(file, static_cast<off_t>(before));
  if (file >= 0) ::close(file);
  if (done) state_.reserve_bytes.store(bytes);
  resizes_reserve_.store(false);
  return done;
}

bool DiskWatch::give_up_reserve() {
  const uint64_t kept = start_bytes_.load();
  return state_.reserve_bytes.load() > kept && resize_reserve(kept);
}

// If the disk does not report its free space, it counts as unlimited.
uint64_t DiskWatch::room() const {
  const uint64_t free = free_disk_bytes(folder_).value_or(UINT64_MAX);
  return std::min(free, command::kNoLimit / 2) + state_.reserve_bytes.load();
}

void DiskWatch::wrote(uint64_t bytes) {
  const uint64_t written = written_.fetch_add(bytes, std::memory_order_relaxed) + bytes;
  unjudged_ += bytes;
  if (unjudged_ < kLookAfterBytes) return;
  unjudged_ = 0;
  if (const auto free = free_disk_bytes(folder_)) state_.disk_free_bytes.store(*free);
  judge(bytes_min_.load(std::memory_order_relaxed) + kStoreFactor * written);
}

// A wait for room also counts, because a quota may be used up while the disk has room.
void DiskWatch::judge(uint64_t bytes_min) {
  const int64_t waited_at = waited_at_ns_.load();
  const bool waited = waited_at != 0 && now_ns() - waited_at < Monotonic(kLowAfterWait).count();
  const bool low = waited || room() < bytes_min;
  if (low == state_.disk_low.exchange(low)) return;
  if (low) {
    log_error("the disk of {} is full: reads go on, writes are refused until there is room",
              folder_);
  } else {
    log_info("the disk of {} has room again: writes go on", folder_);
  }
}

bool DiskWatch::note_lack_of_room() {
  waited_at_ns_.store(now_ns());
  judge(UINT64_MAX);
  return give_up_reserve();
}

void DiskWatch::wait_for_room() {
  end_if_stopping();
  if (!note_lack_of_room()) std::this_thread::sleep_for(kWait);
}

void DiskWatch::begin_to_stop() {
  stopping_since_ns_.store(now_ns());
}

void DiskWatch::end_if_stopping() const {
  const int64_t since = stopping_since_ns_.load();
  if (since == 0 || now_ns() - since < Monotonic(kPatienceOfStop).count()) return;
  log_warning(
      "stopped without a last checkpoint, because the disk of {} is full. Nothing is lost: the "
      "next start replays the write-ahead log",
      folder_);
  flush_logger();
  if (Compartment* compartment = Compartment::current()) {
    compartment->fail("the disk was full when the node stopped; nothing is lost");
  }
  std::_Exit(0);
}

}  // namespace kvorum::replica

#include "replica/disk_watch.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <limits>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/compartment.h"
#include "base/disk.h"
#include "base/logger.h"
#include "state/work_limits.h"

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

constexpr uint64_t kRoomBytesMin = 2 << 20;
constexpr uint64_t kRoomOfMarginMax = 16 << 20;
// Only removals may use the last of the disk.
constexpr uint64_t kNeverSpareBytes = 32 << 20;
constexpr uint64_t kSpareBytesMax = 16 << 20;

constexpr std::chrono::milliseconds kWait{50};
constexpr std::chrono::seconds kLowAfterWait{2};
constexpr std::chrono::seconds kPatienceOfStop{2};

int64_t now_ns() {
  return SystemClock().monotonic().count();
}

}  // namespace

DiskWatch::DiskWatch(std::string folder, NodeState& state)
    : folder_(std::move(folder)), state_(state), reserve_(folder_ + "/reserve") {}

bool DiskWatch::begin() {
  if (free_disk_bytes(folder_).value_or(kBeginBytes) >= kBeginBytes) return false;
  if (reserve_.give_up())
    log_warning("the disk of {} is full: its reserve is used to start", folder_);
  return true;
}

// If the disk does not report its free space, it counts as unlimited.
uint64_t DiskWatch::room() const {
  const std::optional<uint64_t> free = free_disk_bytes(folder_);
  return free ? *free + reserve_.bytes() : std::numeric_limits<uint64_t>::max();
}

void DiskWatch::look(uint64_t bytes_min, uint64_t reserve_bytes) {
  bytes_min_.store(bytes_min + reserve_bytes, std::memory_order_relaxed);
  written_.store(0, std::memory_order_relaxed);
  judge(bytes_min + reserve_bytes);
  const uint64_t start_bytes = std::min(kStartBytes, reserve_bytes / 2);
  start_bytes_.store(start_bytes);
  if (!state_.disk_low.load()) reserve_.resize(reserve_bytes);
  // A file system may not hand out its last blocks.
  uint64_t wanted = reserve_.bytes() < start_bytes ? std::min(start_bytes, room()) : 0;
  while (wanted > reserve_.bytes() && !reserve_.resize(wanted)) wanted /= 2;
  state_.reserve_bytes.store(reserve_.bytes());
}

bool DiskWatch::is_look_due() const {
  return written_.load(std::memory_order_relaxed) >
         std::max(state_.disk_room_bytes.load() / 32, kLookAfterBytes / 2);
}

bool DiskWatch::give_up_reserve() {
  const uint64_t kept = start_bytes_.load();
  if (kept == 0) return reserve_.give_up();
  return reserve_.bytes() > kept && reserve_.resize(kept);
}

// Half, because a large write may be on the disk twice: spilled, and in the store. While the disk
// is not low, ordinary writes must fit, so they may take a part of the margin.
OwnRoom DiskWatch::room_for_budget(uint64_t min_free_bytes, std::optional<uint64_t> used) const {
  const uint64_t free = std::min(room(), command::kNoLimit / 2);
  const uint64_t margin = bytes_min_.load(std::memory_order_relaxed);
  const uint64_t above_margin = free - std::min(free, margin);
  const uint64_t of_margin = std::clamp(min_free_bytes / 4, kRoomBytesMin, kRoomOfMarginMax);
  const uint64_t spare = std::min((free - std::min(free, kNeverSpareBytes)) / 4, kSpareBytesMax);
  return {state_.disk_low.load() ? 0 : above_margin / 2 + of_margin, spare, used,
          margin - std::min(margin, free)};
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
  set_low(waited || room() < bytes_min);
}

void DiskWatch::set_low(bool low) {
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
  set_low(true);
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
      "next "
      "start replays the write-ahead log",
      folder_);
  flush_logger();
  if (Compartment* compartment = Compartment::current()) {
    compartment->fail("the disk was full when the node stopped; nothing is lost");
  }
  std::_Exit(0);
}

}  // namespace kvorum::replica

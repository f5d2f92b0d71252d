#include "replica/periodic_checkpoints.h"

#include <algorithm>
#include <chrono>

#include "base/logger.h"
#include "replica/snapshotter.h"

namespace kvorum::replica {

namespace {

constexpr std::chrono::seconds kWhileDiskIsLow{1};
// After a crash, the entries since the last checkpoint or redo file take about as long again.
constexpr std::chrono::nanoseconds kApplyTimeForRedo = std::chrono::milliseconds(200);
constexpr std::chrono::nanoseconds kApplyTimeMax = std::chrono::seconds(2);
constexpr uint64_t kLogBytesOnAnyDisk = 4 << 20;
constexpr uint64_t kLogBytesOfCacheMin = 8 << 20;
// A node rests if it has logged less than this, from look to look, for a share of the interval.
constexpr uint64_t kRestingBytesMax = 256 << 10;
constexpr int kRestsPerInterval = 20;

}  // namespace

bool PeriodicCheckpoints::due(const Config::Storage& options) const {
  if (state_.applied_index.load() <= state_.checkpoint_index.load()) return false;
  if (state_.checkpoint_running.load()) return false;
  // It would take the processor and the disk from the replay, unless the log needs the room.
  if (state_.loading.active() && !state_.refuses_writes()) return false;
  std::chrono::seconds interval(options.checkpoint_interval_s);
  if (state_.checkpoint_refused.load() || state_.refuses_writes()) {
    interval = std::min(interval, kWhileDiskIsLow);
  }
  const std::chrono::nanoseconds applying(state_.apply_times.sum_ns() - saved_apply_ns_);
  return clock_.monotonic() - asked_at_ >= interval || applying >= kApplyTimeMax ||
         state_.wal_appended_bytes.load() - asked_bytes_ >= log_bytes_max(options) ||
         is_due_after_burst(options);
}

bool PeriodicCheckpoints::rests(const Config::Storage& options) const {
  const Monotonic interval = std::chrono::seconds(options.checkpoint_interval_s);
  return clock_.monotonic() - busy_at_ >= interval / kRestsPerInterval;
}

// After a burst of writes, a checkpoint frees their log, redo files and memory. It may rewrite the
// whole store, so the burst must be worth that. A checkpoint within the burst does not count,
// however late it comes, because it leaves the log's newest segment.
bool PeriodicCheckpoints::is_due_after_burst(const Config::Storage& options) const {
  const uint64_t worthwhile =
      std::max(options.checkpoint_log_bytes / 16, state_.store_file_bytes.load() / 32);
  return burst_began_bytes_ && rests(options) &&
         state_.wal_appended_bytes.load() - *burst_began_bytes_ >=
             std::min(worthwhile, log_bytes_max(options));
}

uint64_t PeriodicCheckpoints::log_bytes_max(const Config::Storage& options) const {
  uint64_t bytes = options.checkpoint_log_bytes;
  // A cache is written all the time, and its folder must stay in proportion to its limit.
  if (state_.has_cache.load()) {
    bytes = std::min(bytes, std::max(kLogBytesOfCacheMin, state_.store_file_bytes.load() / 6));
  }
  return std::min(bytes, std::max(state_.disk_room_bytes.load() / 8, kLogBytesOnAnyDisk));
}

void PeriodicCheckpoints::extend_redo(storage::Store& store) {
  if (state_.short_of_disk()) return store.drop_redo();
  const uint64_t apply_ns = state_.apply_times.sum_ns();
  if (std::chrono::nanoseconds(apply_ns - saved_apply_ns_) < kApplyTimeForRedo) return;
  if (store.extend_redo()) saved_apply_ns_ = apply_ns;
}

void PeriodicCheckpoints::look(const Config::Storage& options, storage::Store& store,
                               Snapshotter& snapshotter) {
  extend_redo(store);
  const uint64_t logged = state_.wal_appended_bytes.load();
  if (logged - std::exchange(seen_bytes_, logged) > kRestingBytesMax) {
    busy_at_ = clock_.monotonic();
    if (!burst_began_bytes_) burst_began_bytes_ = asked_bytes_;
  }
  if (!due(options)) return;
  if (rests(options)) burst_began_bytes_.reset();
  asked_at_ = clock_.monotonic();
  asked_bytes_ = logged;
  saved_apply_ns_ = state_.apply_times.sum_ns();
  snapshotter.post_checkpoint([this](const Status& taken) { ended(taken); });
}

void PeriodicCheckpoints::ended(const Status& taken) {
  const bool refused = !taken;
  if (refused == state_.checkpoint_refused.exchange(refused)) return;
  if (refused) {
    log_warning("{}. Nothing is lost, it is tried again when there is room", taken.error().message);
  } else {
    log_info("there was room for a checkpoint again");
  }
}

}  // namespace kvorum::replica

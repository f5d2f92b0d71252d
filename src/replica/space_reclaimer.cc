#include "replica/space_reclaimer.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/logger.h"
#include "replica/snapshotter.h"

namespace kvorum::replica {

namespace {

constexpr std::chrono::seconds kQuiet{60};
constexpr std::chrono::seconds kQuietAfterBurst{5};
constexpr uint64_t kMuchBytes = 32 << 20;
// From the start of one compaction to the next.
constexpr std::chrono::seconds kPauseWhileLow{1};
constexpr std::chrono::seconds kPauseAfterLow{3};
constexpr std::chrono::seconds kPauseWhileSparse{20};
// Writes continue as soon as there is a little room, but large removals go on in steps.
constexpr std::chrono::seconds kAfterLow{30};
// Less than this is not worth a compaction while clients write, or a shorter history.
constexpr uint64_t kWorthwhileBytes = 8 << 20;
// Long enough for a compaction, or for another member to take over.
constexpr std::chrono::seconds kPatienceWithHistory{5};

// Checkpoints alone leave up to half of the files free.
bool is_sparse(const storage::StoreStats& stats) {
  return stats.file_bytes_reusable >= kWorthwhileBytes &&
         stats.file_bytes_reusable > stats.file_bytes / 3 * 2;
}

}  // namespace

void SpaceReclaimer::look(const storage::StoreStats& stats, Monotonic busy_at,
                          Snapshotter& snapshotter) {
  limit_history(stats);
  if (!compaction_due(stats, busy_at) || snapshotter.busy() || running_.exchange(true)) return;
  asked_at_ = clock_.monotonic();
  asked_index_ = state_.applied_index.load();
  snapshotter.post_compaction([this](bool more) {
    unfinished_.store(more);
    running_.store(false);
  });
}

bool SpaceReclaimer::compaction_due(const storage::StoreStats& stats, Monotonic busy_at) {
  const Monotonic now = clock_.monotonic();
  // The size of etcd's keys changes with each write, and while a compaction removes them.
  const uint64_t revision = state_.revision.load() + state_.etcd_bytes.load();
  if (std::exchange(revision_, revision) != revision) changed_at_ = now;
  const bool low = state_.refuses_writes();
  if (low) eager_until_ = now + kAfterLow;
  if (state_.applied_index.load() == asked_index_ && !unfinished_.load()) return false;
  const Monotonic paused = now - asked_at_;
  if (now < eager_until_ && stats.file_bytes_reusable > 0) {
    return paused >= (low ? kPauseWhileLow : kPauseAfterLow);
  }
  // A voter without room may be waiting until the leader's files would fit on its disk.
  const bool is_awaited = state_.leader.load() && state_.disk_lacking_elsewhere.load() > 0 &&
                          stats.file_bytes_reusable >= kWorthwhileBytes;
  if (is_sparse(stats) || is_awaited) return paused >= kPauseWhileSparse;
  const auto has_rested = [&](Monotonic since, Monotonic quiet) {
    return (since > asked_at_ || unfinished_.load()) && now - since >= quiet;
  };
  const bool gains_much = stats.file_bytes_reusable >= std::max(stats.file_bytes / 4, kMuchBytes);
  // Entries that change no data, such as comparisons of the members, make no compaction due.
  return paused >= kQuiet &&
         (has_rested(changed_at_, kQuiet) || (gains_much && has_rested(busy_at, kQuietAfterBurst)));
}

// The history keeps the values of removed keys, and no command removes it. So it stops growing on a
// full disk, and then gives way. Only the leader's limit counts, and a leader whose disk stays low
// has found no member with room. It gives way for another voter only if that would help it.
void SpaceReclaimer::limit_history(const storage::StoreStats& stats) {
  const Monotonic now = clock_.monotonic();
  const uint64_t history = state_.history_bytes.load();
  const uint64_t lacking = state_.disk_lacking_elsewhere.load();
  const bool in_the_way =
      state_.disk_low.load() || state_.space.is_used_up() || (lacking > 0 && lacking < history);
  if (!in_the_way || !state_.leader.load()) {
    history_judged_at_ = now;
    state_.history_bytes_allowed.store(std::numeric_limits<uint64_t>::max());
    return;
  }
  if (state_.history_bytes_allowed.load() == std::numeric_limits<uint64_t>::max()) {
    state_.history_bytes_allowed.store(std::max(history, kWorthwhileBytes / 2));
  }
  if (now - history_judged_at_ < kPatienceWithHistory) return;
  history_judged_at_ = now;
  if (state_.key_count.load() == 0 && state_.checkpoint_refused.load() && history > 0) {
    log_warning("all keys are removed, but the disk has no room for their events: dropping those");
    return state_.history_bytes_allowed.store(0);
  }
  const uint64_t used = stats.file_bytes - std::min(stats.file_bytes, stats.file_bytes_reusable);
  if (history < kWorthwhileBytes || history < used / 3 * 2) return;
  log_warning("the event history takes {} MiB of a full disk: dropping its older half",
              history >> 20);
  state_.history_bytes_allowed.store(history / 2);
}

std::optional<raft::Index> checkpoint_while_it_fits(storage::Store& store, const NodeState& state) {
  constexpr uint64_t kDirtyBytesMin = 1 << 20;
  const storage::StoreStats stats = store.stats();
  const uint64_t share_of_room = std::max(state.disk_room_bytes.load() / 4, 2 * kDirtyBytesMin);
  if (state.disk_low.load() || stats.cache_bytes_dirty < share_of_room) {
    const uint64_t dirty_max = std::max(kDirtyBytesMin, stats.disk_bytes_free / 4);
    if (stats.cache_bytes_dirty + stats.page_bytes_unwritten < dirty_max) return std::nullopt;
    const uint64_t file_bytes = stats.file_bytes;
    store.write_back();
    const storage::StoreStats after = store.stats();
    const bool has_grown = after.file_bytes > file_bytes;
    if (after.cache_bytes_dirty < dirty_max / 2 && !has_grown) return std::nullopt;
  }
  // The periodic checkpoints report a refusal.
  const Result<storage::AppliedState> taken = store.checkpoint();
  return taken ? std::optional(taken->applied.index) : std::nullopt;
}

}  // namespace kvorum::replica

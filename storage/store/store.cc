#include "storage/store/store.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <mutex>
#include <utility>

#include "base/check.h"
#include "storage/store/store_backup.h"
#include "storage/store/store_copy.h"
#include "storage/store/store_engine.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_swap.h"
#include "storage/store/store_tables.h"
#include "storage/store/store_thread.h"
#include "storage/store/wt_backing.h"
#include "storage/store/wt_session.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {
namespace {

// Space that a checkpoint needs besides the dirty pages: for internal pages, block lists, metadata.
constexpr uint64_t kDiskSlack = uint64_t{8} << 20;
// The part of it that can't go into the free blocks of a table.
constexpr uint64_t kMetadataBytes = uint64_t{1} << 20;

// Reading only the state of a store needs hardly any cache.
constexpr uint64_t kLookCacheBytes = uint64_t{1} << 20;

// The most that changing one short row rewrites.
constexpr uint64_t kPageBytesMax = 16 << 10;
constexpr uint64_t kUnwrittenRowsMin = 4096;
// A transaction that has made less than this never spills.
constexpr uint64_t kUnspilledBytes = 8 << 20;

// The engine's cache only holds the inner pages of its trees, and the leaves that are being loaded
// or written back. The working set gets the rest.
uint64_t engine_bytes_max(const StoreOptions& options) {
  return std::max<uint64_t>(options.cache_bytes / 4, 1 << 20);
}

uint64_t engine_bytes_for(const StoreOptions& options, uint64_t file_bytes) {
  constexpr uint64_t kUnitBytes = 64 << 20;
  return std::min(engine_bytes_max(options), (1 + file_bytes / 32 / kUnitBytes) * kUnitBytes);
}

StoreOptions for_engine(StoreOptions options) {
  options.cache_bytes = engine_bytes_for(options, folder_bytes(options.folder));
  return options;
}

uint64_t bytes_on_disk(uint64_t dirty_bytes) {
  return dirty_bytes + dirty_bytes / 8;
}

uint64_t room_to_write(uint64_t dirty_bytes) {
  return bytes_on_disk(dirty_bytes) + kDiskSlack;
}

uint64_t statistic_of(WT_CURSOR* cursor, int which) {
  const char* description = nullptr;
  const char* printed = nullptr;
  int64_t value = 0;
  cursor->set_key(cursor, which);
  wt_check(cursor->search(cursor), "read statistics");
  wt_check(cursor->get_value(cursor, &description, &printed, &value), "read statistics");
  return static_cast<uint64_t>(std::max<int64_t>(value, 0));
}

Result<AppliedState> state_in(const std::string& folder) {
  StoreOptions options;
  options.folder = folder;
  options.cache_bytes = kLookCacheBytes;
  auto connection = open_engine(options, Presence::kMustExist);
  if (!connection) return tl::unexpected(connection.error());
  return read_checkpointed_state(**connection, folder);
}

class WtStore final : public Store {
 public:
  WtStore(std::unique_ptr<WtConnection> connection, StoreOptions options, const AppliedState& state)
      : options_(std::move(options)),
        engine_(std::move(connection)),
        set_(working_set_options(), state) {
    thread_.start([this] { return maintain(); });
  }
  ~WtStore() override;
  WtStore(const WtStore&) = delete;
  WtStore& operator=(const WtStore&) = delete;

  std::unique_ptr<Reader> new_reader() override { return set_.new_reader(); }
  std::unique_ptr<Reader> new_long_reader() override { return set_.new_long_reader(); }
  std::unique_ptr<Writer> new_writer() override { return set_.new_writer(); }
  AppliedState applied_state() override { return set_.applied_state(); }
  Result<AppliedState> checkpoint() override;
  void write_back() override;
  bool is_behind() const override { return set_.is_behind(); }
  bool compact(std::chrono::seconds time_max) override;
  Result<std::unique_ptr<BackupSource>> open_backup() override;
  Status backup(const std::string& folder) override;
  Result<AppliedState> replace(const std::string& folder) override;
  StoreStats stats() override;

 private:
  WorkingSetOptions working_set_options();
  bool maintain();
  bool limit_changes_to_disk();
  // The caller must hold `disk_` for the following.
  AppliedState write_back_now();
  Result<AppliedState> checkpoint_now();
  Status checkpoint_engine();
  // Whether there is room for what the engine has not written, and for so many bytes of rows.
  Status check_room(uint64_t more_bytes);
  Status check_room_for_rows();
  bool checkpoint_fits(const StoreStats& stats);
  void measure_reusable(WtSession& session);
  Status may_replace(const std::string& folder);
  void exchange(const std::string& folder, const AppliedState& expected);

  // As if the working set were empty.
  StoreStats engine_stats();
  void read_cache_statistics(StoreStats& stats);

  const StoreOptions options_;
  const std::string& folder_ = options_.folder;
  // Serializes write-backs, replacements, the start of backups, and everything that makes the
  // engine take a checkpoint. So no checkpoint contains half of a write-back.
  std::mutex disk_;
  StoreEngine engine_;
  StoreThread thread_;
  WorkingSet set_;
  uint64_t engine_bytes_ = 0;  // the size that its cache was last given
  uint64_t checkpointed_file_bytes_ = 0;
  std::atomic<bool> held_{false};  // a BackupSource exists
  std::atomic<uint64_t> reusable_bytes_{0};
  std::atomic<uint64_t> removed_at_checkpoint_{0};
  std::atomic<uint64_t> checkpoints_{0};
  std::atomic<uint64_t> checkpoint_last_ms_{0};
};

// The engine takes a checkpoint as it closes.
WtStore::~WtStore() {
  CHECK(!held_.load(), "a store outlives its backups");
  thread_.stop();
  if (check_room_for_rows()) write_back_now();
}

WorkingSetOptions WtStore::working_set_options() {
  const uint64_t bytes =
      options_.cache_bytes - std::min(options_.cache_bytes, engine_bytes_max(options_));
  return {.bytes_max = bytes,
          .spill_folder = folder_,
          .spill_after_bytes = std::max(bytes / 8, kUnspilledBytes),
          .new_backing_reader = [this] { return new_wt_reader(engine_); },
          .wake = [this] { thread_.wake(); },
          .pause = [this](std::chrono::microseconds time) { thread_.await_write_back(time); }};
}

// Scattered changes rewrite far more than their own size, and a write-back can't stop halfway. So
// they must not pile up beyond what the disk can take. Returns whether that limits them.
bool WtStore::limit_changes_to_disk() {
  const uint64_t spare = free_store_bytes(folder_) / 2 + reusable_bytes_.load() / 4;
  const bool limits = folder_bytes(folder_) > spare;
  set_.limit_unwritten_rows(limits ? std::max(spare / kPageBytesMax, kUnwrittenRowsMin)
                                   : UINT64_MAX);
  return limits;
}

bool WtStore::maintain() {
  if (set_.tidy() && !set_.wants_write_back()) return true;
  if (set_.unwritten().rows > 0) limit_changes_to_disk();
  if (!set_.wants_write_back()) return false;
  const std::lock_guard alone(disk_);
  if (!set_.wants_write_back()) return true;
  write_back_now();
  // Only a checkpoint frees the old places of the pages. The owner's checkpoints report a refusal.
  if (limit_changes_to_disk() &&
      folder_bytes(folder_) > checkpointed_file_bytes_ + free_store_bytes(folder_) / 2) {
    static_cast<void>(checkpoint_engine());
  }
  return true;
}

void WtStore::write_back() {
  const std::lock_guard alone(disk_);
  write_back_now();
}

AppliedState WtStore::write_back_now() {
  AppliedState state = set_.write_back(*new_wt_writer(engine_));
  thread_.note_write_back();
  return state;
}

Result<AppliedState> WtStore::checkpoint() {
  std::lock_guard alone(disk_);
  return checkpoint_now();
}

Result<AppliedState> WtStore::checkpoint_now() {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point begin = Clock::now();
  if (Status fits = check_room_for_rows(); !fits) return tl::unexpected(fits.error());
  AppliedState contained = write_back_now();
  if (Status taken = checkpoint_engine(); !taken) return tl::unexpected(taken.error());
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - begin);
  checkpoint_last_ms_.store(static_cast<uint64_t>(took.count()));
  checkpoints_.fetch_add(1);
  return contained;
}

Status WtStore::checkpoint_engine() {
  if (Status fits = check_room(0); !fits) return fits;
  const uint64_t removed = engine_.removed_bytes().load();
  WtSession session(engine_.connection());
  const int code = session.get()->checkpoint(session.get(), nullptr);
  if (wt_retryable(code)) {
    return fail("no checkpoint in {}: the engine is too busy for it; try again", folder_);
  }
  wt_check(code, "take a checkpoint");
  removed_at_checkpoint_.store(removed);
  measure_reusable(session);
  checkpointed_file_bytes_ = folder_bytes(folder_);
  const uint64_t bytes = engine_bytes_for(options_, checkpointed_file_bytes_);
  if (std::exchange(engine_bytes_, bytes) != bytes) engine_.connection().resize_cache(bytes);
  return ok();
}

// A few rows stay in the engine's cache, and their pages can then be judged exactly.
Status WtStore::check_room_for_rows() {
  const Unwritten unwritten = set_.unwritten();
  const uint64_t bytes = unwritten.bytes - unwritten.erasure_bytes;
  return bytes > kDiskSlack ? check_room(bytes) : ok();
}

// If the disk filled up during a checkpoint, all threads would have to wait.
Status WtStore::check_room(uint64_t more_bytes) {
  StoreStats now;
  const auto fits = [&] {
    now = engine_stats();
    const uint64_t more = bytes_on_disk(more_bytes);
    const uint64_t growth = more - std::min(more, now.file_bytes_reusable / 2);
    if (growth > now.disk_bytes_free) return false;
    StoreStats after = now;
    after.disk_bytes_free -= growth;
    return checkpoint_fits(after);
  };
  if (fits()) return ok();
  // The owner may have a reserve for this.
  if (options_.disk_full) options_.disk_full();
  if (fits()) return ok();
  return fail("no checkpoint in {}: it may need {} MiB and the disk has {} MiB left", folder_,
              (now.disk_bytes_needed_min + bytes_on_disk(more_bytes)) >> 20,
              now.disk_bytes_free >> 20);
}

// Pages go into the free blocks of their file first. If that did not count, files that have grown
// to fill the disk would never get the checkpoint with which a compaction begins.
bool WtStore::checkpoint_fits(const StoreStats& stats) {
  if (stats.disk_bytes_free >= stats.disk_bytes_needed_min) return true;
  WtSession session(engine_.connection());
  uint64_t growth = 0;
  uint64_t unused = 0;
  for (const char* table : tables_of(engine_.connection())) {
    const std::string uri = fmt::format("statistics:{}", table);
    WtWalk walk(session, uri.c_str());
    const uint64_t pages = bytes_on_disk(statistic_of(walk.get(), WT_STAT_DSRC_CACHE_BYTES_DIRTY));
    // Half, because a gap may be too short for a page.
    const uint64_t gaps = statistic_of(walk.get(), WT_STAT_DSRC_BLOCK_REUSE_BYTES) / 2;
    growth += pages - std::min(pages, gaps);
    unused += gaps - std::min(pages, gaps);
  }
  return stats.disk_bytes_free >=
         growth + kDiskSlack - std::min(unused, kDiskSlack - kMetadataBytes);
}

// In slices, because no write-back can run during one.
bool WtStore::compact(std::chrono::seconds time_max) {
  const auto end = std::chrono::steady_clock::now() + time_max;
  std::lock_guard alone(disk_);
  if (!checkpoint_now()) return true;
  WtSession session(engine_.connection());
  bool more = false;
  for (const char* uri : tables_of(engine_.connection())) {
    int code = 0;
    do {
      if (set_.wants_write_back()) write_back_now();
      code = session.get()->compact(session.get(), uri, "timeout=2");
    } while (code == ETIMEDOUT && std::chrono::steady_clock::now() < end);
    // Out of time, or a checkpoint is held open.
    more = code == ETIMEDOUT || code == EBUSY || wt_retryable(code);
    if (more) break;
    wt_check(code, "compact a table");
  }
  measure_reusable(session);
  return more;
}

Result<std::unique_ptr<BackupSource>> WtStore::open_backup() {
  std::lock_guard alone(disk_);
  if (held_.load()) {
    return fail("a checkpoint of {} is already being copied, and only one can be at a time",
                folder_);
  }
  return StoreBackup::open(engine_.connection(), folder_, held_);
}

Status WtStore::backup(const std::string& folder) {
  Result<std::unique_ptr<BackupSource>> source = open_backup();
  if (!source) return tl::unexpected(source.error());
  const auto copied = copy_backup(**source, folder);
  return copied ? ok() : tl::unexpected(copied.error());
}

Status WtStore::may_replace(const std::string& folder) {
  if (held_.load()) {
    return fail("the state in {} can't be replaced while a checkpoint of it is being copied",
                folder_);
  }
  return prepare_swap(folder_, folder);
}

// Once the old engine has stopped, only the next open() can settle an interrupted replacement.
Result<AppliedState> WtStore::replace(const std::string& folder) {
  std::lock_guard alone(disk_);
  if (Status may = may_replace(folder); !may) return tl::unexpected(may.error());
  Result<AppliedState> state = state_in(folder);
  if (!state) return state;
  if (Status synced = sync_store_files(folder); !synced) return tl::unexpected(synced.error());
  // The engine always takes a checkpoint when it closes. Take one now, so that nobody waits for it
  // at the gate.
  if (Status taken = checkpoint_engine(); !taken) return tl::unexpected(taken.error());
  set_.replace([&](const WorkingSet::Exchanged& exchanged) {
    engine_.shut();
    exchange(folder, *state);
    exchanged(*state);
    engine_.open();
  });
  if (Status removed = remove_swapped(folder_); !removed && options_.log) {
    options_.log(StoreSeverity::kWarning, removed.error().message);
  }
  return state;
}

void WtStore::exchange(const std::string& folder, const AppliedState& expected) {
  engine_.stop();
  if (Status swapped = swap_store_folders(folder_, folder); !swapped) {
    die("the state machine was to be replaced: {}", swapped.error().message);
  }
  auto connection = open_engine(for_engine(options_), Presence::kMustExist);
  if (!connection) die("the state machine was replaced: {}", connection.error().message);
  auto state = read_checkpointed_state(**connection, folder_);
  CHECK(state && *state == expected, "the store is what was verified");
  (*connection)->opened();
  engine_.start(std::move(*connection));
}

void WtStore::read_cache_statistics(StoreStats& stats) {
  WtSession session(engine_.connection());
  WtWalk walk(session, "statistics:");
  stats.cache_bytes_used = statistic_of(walk.get(), WT_STAT_CONN_CACHE_BYTES_INUSE);
  stats.cache_bytes_dirty = statistic_of(walk.get(), WT_STAT_CONN_CACHE_BYTES_DIRTY);
}

// Not part of stats(), because the statistics of a table may have to wait for a checkpoint.
void WtStore::measure_reusable(WtSession& session) {
  uint64_t bytes = 0;
  for (const char* table : tables_of(engine_.connection())) {
    const std::string uri = fmt::format("statistics:{}", table);
    WtWalk walk(session, uri.c_str());
    bytes += statistic_of(walk.get(), WT_STAT_DSRC_BLOCK_REUSE_BYTES);
  }
  reusable_bytes_.store(bytes);
}

StoreStats WtStore::stats() {
  StoreStats stats = engine_stats();
  const Unwritten unwritten = set_.unwritten();
  stats.cache_bytes_used += set_.bytes();
  stats.cache_bytes_dirty += unwritten.bytes;
  stats.page_bytes_unwritten = std::min(unwritten.rows * kPageBytesMax, stats.file_bytes);
  stats.disk_bytes_needed += bytes_on_disk(unwritten.bytes);
  stats.disk_bytes_needed_min += bytes_on_disk(unwritten.bytes - unwritten.erasure_bytes);
  return stats;
}

StoreStats WtStore::engine_stats() {
  StoreStats stats;
  // The caller may be reading, so this must never wait. There are no cache statistics while the
  // engine is being replaced.
  if (engine_.try_enter()) {
    read_cache_statistics(stats);
    engine_.leave();
  }
  stats.file_bytes = folder_bytes(folder_);
  stats.disk_bytes_free = free_store_bytes(folder_);
  stats.disk_bytes_needed = room_to_write(stats.cache_bytes_dirty);
  const uint64_t checkpointed = removed_at_checkpoint_.load();  // first, so that it is not ahead
  stats.removed_bytes = engine_.removed_bytes().load();
  const uint64_t removed = std::min(stats.removed_bytes - checkpointed, stats.cache_bytes_dirty);
  stats.disk_bytes_needed_min = room_to_write(stats.cache_bytes_dirty - removed);
  stats.file_bytes_reusable = reusable_bytes_.load();
  stats.checkpoints = checkpoints_.load();
  stats.checkpoint_last_ms = checkpoint_last_ms_.load();
  return stats;
}

}  // namespace

void Store::warm_up() {
  // This folder can't exist, so opening fails right after the one-time initialization.
  (void)WtConnection::open("/dev/null/none", "use_environment=false", {});
}

Result<AppliedState> Store::verify(const std::string& folder, uint64_t cache_bytes) {
  StoreOptions options;
  options.folder = folder;
  options.cache_bytes = cache_bytes;
  return verify_store(options);
}

Result<std::unique_ptr<Store>> Store::open(const StoreOptions& options) {
  Result<bool> swapped = settle_swap(options.folder);
  if (!swapped) return tl::unexpected(swapped.error());
  auto connection =
      open_engine(for_engine(options), *swapped ? Presence::kMustExist : Presence::kMakeIfMissing);
  if (!connection) return tl::unexpected(connection.error());
  const Result<AppliedState> state = read_checkpointed_state(**connection, options.folder);
  if (!state) return tl::unexpected(state.error());
  (*connection)->opened();
  // Only now is it certain that the replacement can be opened.
  if (*swapped) {
    if (Status removed = remove_swapped(options.folder); !removed) {
      return tl::unexpected(removed.error());
    }
  }
  return std::make_unique<WtStore>(std::move(*connection), options, *state);
}

}  // namespace kvorum::storage

#include "storage/store/store.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <mutex>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/compartment.h"
#include "base/lasting_memory.h"
#include "storage/store/disk_room.h"
#include "storage/store/postponed_changes.h"
#include "storage/store/redo_files.h"
#include "storage/store/row_fetcher.h"
#include "storage/store/store_backup.h"
#include "storage/store/store_copy.h"
#include "storage/store/store_engine.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_scrub.h"
#include "storage/store/store_swap.h"
#include "storage/store/store_tables.h"
#include "storage/store/store_thread.h"
#include "storage/store/store_verify.h"
#include "storage/store/wt_backing.h"
#include "storage/store/wt_session.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {
namespace {

// A transaction that has made less than this never spills.
constexpr uint64_t kUnspilledBytes = 8 << 20;
// Each checkpoint that is held open may keep a copy of the data on the disk.
constexpr size_t kHeldCheckpointsMax = 3;

// The engine's cache only holds the inner pages of its trees, and the leaves that are being loaded
// or written back. The working set gets the rest.
uint64_t engine_bytes_max(const StoreOptions& options) {
  return std::max<uint64_t>(options.cache_bytes / 4, 1 << 20);
}

uint64_t engine_bytes_for(const StoreOptions& options, uint64_t file_bytes) {
  constexpr uint64_t kUnitBytes = 16 << 20;
  const uint64_t bytes = (1 + file_bytes / 32 / kUnitBytes) * kUnitBytes;
  // Beyond the memory, leaves are read all the time. If inner pages fill most of the cache, the
  // engine searches long for each leaf that it can evict.
  return std::min(engine_bytes_max(options), file_bytes > options.cache_bytes ? 2 * bytes : bytes);
}

StoreOptions for_engine(StoreOptions options) {
  options.cache_bytes = engine_bytes_for(options, folder_bytes(options.folder));
  return options;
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
        set_(working_set_options(), state),
        written_(state) {
    // Writing them may wait for room, which only a running node can make.
    if (has_postponed_changes(engine_.connection())) {
      load_postponed_changes(engine_.connection(), set_);
      set_.begin_write_back();
      is_interrupted_.store(true);
    }
    fit_cache(folder_bytes(folder_));
    thread_.start("write-back", [this] { return maintain(); });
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
  void open_redo(const std::string& folder,
                 const std::function<bool(raft::EntryId)>& is_logged) override {
    redo_.open(folder, is_logged);
  }
  bool extend_redo() override { return redo_.extend(); }
  void drop_redo() override { redo_.drop(); }
  bool compact(std::chrono::seconds time_max) override;
  Result<std::unique_ptr<BackupSource>> open_backup() override;
  Status backup(const std::string& folder) override;
  ScrubResult scrub(const ScrubOptions& options) override;
  Result<AppliedState> replace(const std::string& folder) override;
  StoreStats stats() override;

 private:
  WorkingSetOptions working_set_options();
  void pause(std::chrono::microseconds time);
  bool maintain();
  bool is_held() const { return copies_.load() + scrubs_.load() > 0; }
  // The caller must hold `disk_` for the following.
  Result<std::unique_ptr<StoreBackup>> hold_checkpoint(std::atomic<int>& holders);
  void complete_interrupted();
  Status write_back_now();
  Result<AppliedState> checkpoint_now();
  Status checkpoint_engine();
  void fit_cache(uint64_t file_bytes);
  Status may_replace(const std::string& folder);
  void end_scrub();
  void exchange(const std::string& folder, const AppliedState& expected);

  const StoreOptions options_;
  const std::string& folder_ = options_.folder;
  const FreeBytes free_bytes_ = [this] { return free_store_bytes(folder_); };
  // Serializes write-backs, replacements, the start of backups, and everything that makes the
  // engine take a checkpoint. So no checkpoint contains half of a write-back.
  std::mutex disk_;
  StoreEngine engine_;
  DiskRoom room_{engine_, options_};
  StoreThread thread_;
  RowFetcher fetcher_{[this] { return new_wt_reader(engine_); }};
  WorkingSet set_;
  RedoFiles redo_{set_};
  AppliedState written_;        // of the last write-back
  std::atomic<int> copies_{0};  // BackupSources
  std::atomic<int> scrubs_{0};
  std::atomic<bool> is_interrupted_{false};  // a write-back from before a crash is not complete
  std::atomic<bool> scrub_must_end_{false};
  std::atomic<bool> damaged_{false};  // according to the last scrub
  std::atomic<uint64_t> checkpoints_{0};
  std::atomic<uint64_t> checkpoint_last_ms_{0};
};

// The engine takes a checkpoint as it closes.
WtStore::~WtStore() {
  CHECK(!is_held(), "a store outlives its backups");
  thread_.stop();
  redo_.close();
  // The log has these changes too.
  if (!damaged_.load()) static_cast<void>(write_back_now());
}

WorkingSetOptions WtStore::working_set_options() {
  const uint64_t bytes =
      options_.cache_bytes - std::min(options_.cache_bytes, engine_bytes_max(options_));
  return {.bytes_max = bytes,
          .spill_folder = folder_,
          .spill_after_bytes = std::max(bytes / 8, kUnspilledBytes),
          .new_backing_reader = [this] { return new_wt_reader(engine_); },
          .fetch = [this](auto keys) { fetcher_.fetch(keys); },
          .wake = [this] { thread_.wake(); },
          .pause = [this](std::chrono::microseconds time) { pause(time); },
          .holes = {lasting_hole_bytes, lies_among_holes}};
}

void WtStore::pause(std::chrono::microseconds time) {
  if (is_interrupted_.load()) write_back();
  thread_.await_write_back(time);
}

bool WtStore::maintain() {
  if (set_.tidy() && !set_.wants_write_back()) return true;
  if (!set_.wants_write_back()) {
    set_.suspend_pauses(false);
    if (set_.unwritten().rows > 0) set_.limit_unwritten_rows(room_.limit().unwritten_rows);
    return set_.wants_write_back();
  }
  const std::lock_guard alone(disk_);
  if (!set_.wants_write_back()) return true;
  if (!write_back_now()) return false;
  const DiskRoom::Limit limit = room_.limit();
  set_.limit_unwritten_rows(limit.unwritten_rows);
  // The owner's checkpoints report a refusal.
  if (limit.wants_checkpoint) static_cast<void>(checkpoint_engine());
  return true;
}

void WtStore::write_back() {
  const std::lock_guard alone(disk_);
  static_cast<void>(write_back_now());
}

void WtStore::complete_interrupted() {
  if (!is_interrupted_.exchange(false)) return;
  write_postponed_changes(engine_, written_, free_bytes_);
  set_.end_write_back();
  thread_.note_write_back();
}

// One that has begun cannot be given up, so rows that the disk has no room for stay in memory.
Status WtStore::write_back_now() {
  const auto refuse = [this](const Status& why) {
    set_.suspend_pauses(options_.additions_stop == nullptr || *options_.additions_stop);
    return why;
  };
  if (is_interrupted_.load() && room_.replays()) {
    if (Status fits = room_.check_for(set_.unwritten(), true); !fits) return refuse(fits);
  }
  complete_interrupted();
  std::optional<AppliedState> written;
  while (!written) {
    constexpr uint64_t kFewBytes = 1 << 20;
    const bool has_keys =
        set_.applied_state().key_count > 0 ||
        (options_.keyless_bytes != nullptr && *options_.keyless_bytes > kFewBytes);
    const Unwritten judged = set_.unwritten();
    if (Status fits = room_.check_for(judged, has_keys); !fits) return refuse(fits);
    set_.suspend_pauses(false);
    const std::unique_ptr<BackingWriter> writer =
        room_.is_emptied() ? new_wt_writer(engine_) : new_sparing_writer(engine_, free_bytes_);
    // If a large transaction commits meanwhile, the room is judged again.
    written = set_.write_back(*writer,
                              judged.put_bytes() + std::max<uint64_t>(free_bytes_() / 16, 1 << 20));
  }
  written_ = std::move(*written);
  thread_.note_write_back();
  return ok();
}

Result<AppliedState> WtStore::checkpoint() {
  std::lock_guard alone(disk_);
  return checkpoint_now();
}

Result<AppliedState> WtStore::checkpoint_now() {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point begin = Clock::now();
  if (Status written = write_back_now(); !written) return tl::unexpected(written.error());
  if (Status taken = checkpoint_engine(); !taken) return tl::unexpected(taken.error());
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - begin);
  checkpoint_last_ms_.store(static_cast<uint64_t>(took.count()));
  checkpoints_.fetch_add(1);
  return written_;
}

Status WtStore::checkpoint_engine() {
  if (Status fits = room_.check_for_checkpoint(); !fits) return fits;
  const uint64_t removed = engine_.removed_bytes().load();
  WtSession session(engine_.connection());
  const int code = session.get()->checkpoint(session.get(), nullptr);
  if (wt_retryable(code)) {
    return fail("no checkpoint in {}: the engine is too busy for it; try again", folder_);
  }
  wt_check(code, "take a checkpoint");
  redo_.note_checkpoint(written_);
  fit_cache(room_.note_checkpoint(removed));
  return ok();
}

void WtStore::fit_cache(uint64_t file_bytes) {
  constexpr uint64_t kOutgrownFactor = 8;  // files have about twice their content
  const uint64_t cache_bytes = engine_bytes_for(options_, file_bytes);
  engine_.connection().resize_cache(cache_bytes);
  engine_.outgrows_cache().store(file_bytes > kOutgrownFactor * cache_bytes);
  std::error_code missing;
  const uint64_t element_bytes = std::filesystem::file_size(folder_ + "/elements.wt", missing);
  engine_.has_few_elements().store(missing || element_bytes < cache_bytes);
}

// In slices, because no write-back can run during one.
bool WtStore::compact(std::chrono::seconds time_max) {
  const auto end = std::chrono::steady_clock::now() + time_max;
  std::lock_guard alone(disk_);
  if (!checkpoint_now() || is_held()) return true;
  WtSession session(engine_.connection());
  bool more = false;
  for (const char* uri : tables_of(engine_.connection())) {
    int code = 0;
    do {
      if (set_.wants_write_back() && !write_back_now()) return true;
      code = session.get()->compact(session.get(), uri, "timeout=2");
    } while (code == ETIMEDOUT && std::chrono::steady_clock::now() < end);
    more = code == ETIMEDOUT || code == EBUSY || wt_retryable(code);
    if (more) break;
    wt_check(code, "compact a table");
  }
  room_.measure_reusable();
  return more;
}

Result<std::unique_ptr<StoreBackup>> WtStore::hold_checkpoint(std::atomic<int>& holders) {
  complete_interrupted();
  const bool by_others = is_held();
  auto held = StoreBackup::open(engine_.connection(), options_, holders);
  if (held && by_others && (*held)->checkpoints() > kHeldCheckpointsMax) {
    return fail("too many checkpoints of {} are already being copied", folder_);
  }
  return held;
}

Result<std::unique_ptr<BackupSource>> WtStore::open_backup() {
  const std::lock_guard alone(disk_);
  auto held = hold_checkpoint(copies_);
  const Status read = held ? (*held)->read_state(engine_.connection()) : ok();
  if (!read) return tl::unexpected(read.error());
  return held;
}

ScrubResult WtStore::scrub(const ScrubOptions& options) {
  std::unique_lock alone(disk_);
  auto held = hold_checkpoint(scrubs_);
  alone.unlock();
  const auto may_read = [&](uint64_t bytes) {
    return !scrub_must_end_.load() && (!options.may_read || options.may_read(bytes));
  };
  ScrubResult result =
      held ? scrub_files((*held)->content(), folder_, {options.bypasses_cache, may_read})
           : scrub_result_of(held.error());
  if (result.verdict != ScrubResult::Verdict::kUnknown) {
    damaged_.store(result.verdict == ScrubResult::Verdict::kDamaged);
  }
  if (result.verdict != ScrubResult::Verdict::kDamaged) return result;
  // A rebuild needs the applied state, which the engine's cache probably still has.
  if (held) held->reset();
  alone.lock();
  rewrite_state(engine_.connection());
  static_cast<void>(checkpoint_engine());
  return result;
}

void WtStore::end_scrub() {
  scrub_must_end_.store(true);
  while (scrubs_.load() > 0) {
    halt_if_failed();
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  scrub_must_end_.store(false);
}

Status WtStore::backup(const std::string& folder) {
  Result<std::unique_ptr<BackupSource>> source = open_backup();
  if (!source) return tl::unexpected(source.error());
  const auto copied = copy_backup(**source, folder);
  return copied ? ok() : tl::unexpected(copied.error());
}

Status WtStore::may_replace(const std::string& folder) {
  if (copies_.load() > 0) {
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
  end_scrub();
  set_.replace([&](const WorkingSet::Exchanged& exchanged) {
    engine_.shut();
    exchange(folder, *state);
    exchanged(*state);
    engine_.open();
  });
  written_ = *state;
  is_interrupted_.store(false);
  damaged_.store(false);
  fit_cache(folder_bytes(folder_));
  redo_.note_checkpoint(written_);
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

StoreStats WtStore::stats() {
  StoreStats stats = room_.stats(set_.unwritten());
  stats.cache_bytes_used += set_.bytes();
  stats.redo_bytes = redo_.bytes();
  stats.checkpoints = checkpoints_.load();
  stats.checkpoint_last_ms = checkpoint_last_ms_.load();
  return stats;
}

}  // namespace

void Store::warm_up() {
  warm_up_engine();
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

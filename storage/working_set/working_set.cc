#include "storage/working_set/working_set.h"

#include <algorithm>
#include <mutex>
#include <new>
#include <utility>

#include "base/check.h"
#include "storage/working_set/working_reader.h"
#include "storage/working_set/working_transaction.h"
#include "storage/working_set/write_back.h"

namespace kvorum::storage {
namespace {

// What each commit tidies besides its own share: about 50 microseconds of each.
constexpr size_t kTidiedLeaves = 32;
constexpr size_t kTidiedPieces = 1024;
// From one call of tidy() to the next.
constexpr uint64_t kCalmCommitsMax = 64;
// A commit sweeps a leaf for each so many bytes that it added, up to a few milliseconds of work.
constexpr uint64_t kBytesPerSweptLeaf = 256;
constexpr uint64_t kSweptLeavesMax = 4096;

// A write-back begins at the first of these shares. From the second on, pauses grow with the
// backlog, and at the third nothing goes on.
constexpr double kBacklogWritten = 0.25;
constexpr double kBacklogPausing = 0.5;
constexpr double kBacklogMax = 0.75;
constexpr std::chrono::microseconds kPauseMax{4000};
// A change takes at least eight times the memory of its place in the list.
constexpr uint64_t kBytesPerListedChange = 128;

// After so many commits without a view or a miss, probably nobody waits for the next one, and it
// does not wait for the disk.
constexpr uint64_t kLoneCommitsMin = 32;
// Smaller trees stay in the processor's caches, where copying their nodes costs little.
constexpr uint64_t kCachedBytes = 1 << 20;

// The unused parts of its pages do not count towards the budget.
constexpr uint64_t kHistoryAreaBudgetMin = 512 << 20;
constexpr uint64_t kNotedErasureBytesMax = 16 << 20;

}  // namespace

WorkingSet::WorkingSet(WorkingSetOptions options, const AppliedState& state)
    : options_(std::move(options)),
      heap_(options_.spill_folder),
      versions_(heap_),
      draft_(heap_, options_.new_backing_reader(), roomy_bytes()),
      // The rest is for garbage, and for what a transaction adds.
      eviction_(heap_, draft_, options_.bytes_max / 8 * 7),
      packing_(heap_, draft_, options_.holes) {
  publish(state);
}

WorkingSet::~WorkingSet() {
  draft_.retire_all();
  versions_.publish([](Version&) {});
}

std::unique_ptr<Reader> WorkingSet::new_reader() {
  return std::make_unique<WorkingReader>(*this, WorkingReader::Kind::kShortViews);
}

std::unique_ptr<Reader> WorkingSet::new_long_reader() {
  return std::make_unique<WorkingReader>(*this, WorkingReader::Kind::kLongViews);
}

std::unique_ptr<Writer> WorkingSet::new_writer() {
  return std::make_unique<WorkingTransaction>(*this);
}

AppliedState WorkingSet::applied_state() {
  Versions::Slot slot(versions_);
  return slot.hold().state;
}

Unwritten WorkingSet::unwritten() const {
  const uint64_t bytes = unwritten_bytes_.load();
  return {bytes, std::min(bytes, unwritten_erasure_bytes_.load()), unwritten_rows_.load()};
}

void WorkingSet::publish_figures() {
  const Unwritten& changed = versions_.newest().unwritten;
  constexpr auto kRelaxed = std::memory_order_relaxed;
  bytes_.store(heap_.bytes(), kRelaxed);
  changed_bytes_.store(changed.bytes, kRelaxed);
  changed_rows_.store(changed.rows, kRelaxed);
  unwritten_bytes_.store(changed.bytes + frozen_.bytes, kRelaxed);
  unwritten_erasure_bytes_.store(changed.erasure_bytes + frozen_.erasure_bytes, kRelaxed);
  unwritten_rows_.store(changed.rows + frozen_.rows, kRelaxed);
}

bool WorkingSet::publish(const AppliedState& state) {
  const uint64_t added = heap_.live_bytes() - std::min(heap_.live_bytes(), live_before_);
  eviction_.sweep(kTidiedLeaves + std::min(added / kBytesPerSweptLeaf, kSweptLeavesMax));
  versions_.publish([&](Version& version) {
    draft_.describe(version);
    version.state = state;
  });
  draft_.set_key_count(state.key_count);
  const bool more_garbage = versions_.reclaim(kTidiedPieces);
  live_before_ = heap_.live_bytes();
  publish_figures();
  return more_garbage || eviction_.has_work();
}

double WorkingSet::backlog(uint64_t bytes, uint64_t rows) const {
  return std::max(static_cast<double>(bytes) / static_cast<double>(options_.bytes_max + 1),
                  static_cast<double>(rows) / static_cast<double>(rows_max_.load()));
}

bool WorkingSet::wants_write_back() const {
  return backlog(changed_bytes_.load(), changed_rows_.load()) > kBacklogWritten;
}

bool WorkingSet::is_behind() const {
  return backlog(unwritten_bytes_.load(), unwritten_rows_.load()) > kBacklogPausing &&
         !pauses_suspended_.load();
}

void WorkingSet::wait_for_write_backs() {
  while (is_behind()) {
    const double beyond =
        backlog(unwritten_bytes_.load(), unwritten_rows_.load()) - kBacklogPausing;
    const double share = std::clamp(beyond / (kBacklogMax - kBacklogPausing), 0.0, 1.0);
    options_.pause(
        std::chrono::duration_cast<std::chrono::microseconds>(kPauseMax * share * share));
    if (share < 1) return;
  }
}

bool WorkingSet::prefers_brief() const {
  return lone_commits_.load() >= kLoneCommitsMin && !viewed_.load(std::memory_order_relaxed) &&
         bytes() >= kCachedBytes;
}

void WorkingSet::begin() {
  if (options_.pause) wait_for_write_backs();
  turn_.lock();
  // Commits only tidy a little, which is not enough after large ones.
  while ((heap_.bytes() > options_.bytes_max || heap_.has_spilled()) && tidy_step()) {
  }
  heap_.spill_beyond(options_.bytes_max, options_.spill_after_bytes);
}

void WorkingSet::commit(const AppliedState& state) {
  heap_.stop_spilling();
  ++commits_;
  const bool viewed = viewed_.exchange(false, std::memory_order_relaxed);
  const bool missed = draft_.take_data_missed();
  lone_commits_.store(viewed || missed ? 0 : lone_commits_.load() + 1, std::memory_order_relaxed);
  const bool wanted = wants_write_back();
  publish(state);
  const bool needs_page =
      options_.bytes_max >= kHistoryAreaBudgetMin && heap_.history_area().take_request();
  const bool wakes = (needs_page || (!wanted && wants_write_back())) && options_.wake;
  turn_.unlock();
  if (wakes) options_.wake();
}

void WorkingSet::roll_back() {
  heap_.stop_spilling();
  draft_.roll_back(versions_.newest());
  turn_.unlock();
}

std::optional<AppliedState> WorkingSet::write_back(BackingWriter& backing, uint64_t bytes_max) {
  Versions::Slot slot(versions_);
  std::unique_lock turn(turn_);
  if (unwritten().put_bytes() > bytes_max) return std::nullopt;
  const uint64_t written = draft_.written();
  freeze();
  const bool erased_all = frozen_.erased_all;
  const Version& frozen = slot.hold();
  turn.unlock();

  AppliedState state = frozen.state;
  backing.begin(state);
  if (erased_all) backing.erase_all();
  const uint64_t listed_max = options_.bytes_max / kBytesPerListedChange + 1;
  write_changes(
      frozen, written, listed_max, [&slot] { slot.release(); }, *options_.new_backing_reader(),
      backing);
  backing.finish(state);
  end_write_back();
  return state;
}

void WorkingSet::begin_write_back() {
  const std::lock_guard turn(turn_);
  freeze();
}

void WorkingSet::freeze() {
  const uint64_t written = draft_.written();
  frozen_ = draft_.freeze();
  versions_.keep_changes(written, draft_.frozen());
  publish(versions_.newest().state);
  begun_.store(draft_.frozen());
  pass_changes(true);
}

void WorkingSet::end_write_back() {
  std::unique_lock turn(turn_);
  CHECK(begun_.load() == draft_.frozen(), "a write-back ends that readers do not know of");
  draft_.finish_write_back();
  packing_.written_back(std::exchange(frozen_, {}).bytes);
  versions_.free_kept_changes();
  eviction_.written_back();
  commits_tidied_ = commits_;
  const bool wakes = publish(versions_.newest().state) && options_.wake;
  turn.unlock();
  if (wakes) options_.wake();
}

// While transactions come, they evict and free. If that were done between them, each would have to
// wait for a thread that may not be running. Packing only goes on between a few of them.
bool WorkingSet::tidy() {
  heap_.history_area().prepare();
  const std::unique_lock turn(turn_, std::try_to_lock);
  if (!turn) return false;
  const uint64_t commits = commits_ - std::exchange(commits_tidied_, commits_);
  if (commits == 0 && tidy_step()) return true;
  if (commits > kCalmCommitsMax || eviction_.has_work() || !packing_.step(unwritten().bytes)) {
    return false;
  }
  publish(versions_.newest().state);
  return true;
}

bool WorkingSet::tidy_step() {
  if (eviction_.has_work()) return publish(versions_.newest().state);
  if (!versions_.has_garbage()) return false;
  const bool more = versions_.reclaim(kTidiedPieces);
  publish_figures();
  return more || eviction_.has_work();
}

void WorkingSet::replace(const std::function<void(const Exchanged&)>& exchange) {
  const std::lock_guard turn(turn_);
  exchange([this](const AppliedState& state) {
    draft_.forget_all();
    frozen_ = {};
    versions_.free_kept_changes();
    publish(state);
    begun_.store(draft_.frozen());
    begin_change_set();
  });
}

SinceCut WorkingSet::begin_change_set() {
  cut_state_ = versions_.newest().state;
  return draft_.cut(receive_changes_ ? std::min(options_.bytes_max / 32, kNotedErasureBytesMax)
                                     : 0);
}

void WorkingSet::pass_changes(bool is_written_back) {
  if (!receive_changes_) return;
  AppliedState from = std::move(cut_state_);
  receive_changes_(
      std::make_unique<ChangeSet>(versions_, std::move(from), begin_change_set(), is_written_back));
}

void WorkingSet::pass_changes_to(ReceiveChanges receive) {
  const std::lock_guard turn(turn_);
  receive_changes_ = std::move(receive);
  begin_change_set();
}

void WorkingSet::cut_changes() {
  const std::lock_guard turn(turn_);
  pass_changes(false);
}

bool WorkingSet::redo(const AppliedState& state,
                      const FunctionRef<bool(const MakeChange&)>& changes) {
  using enum RowChange::Kind;
  begin();
  const bool whole = changes([this](const RowChange& change) {
    if (change.kind == kErase) {
      draft_.erase(change.table, change.key);
    } else if (change.kind == kEraseRange) {
      draft_.erase_range(change.table, change.key, change.value);
    } else {
      const bool is_new =
          change.kind == kPutNew && draft_.rows(change.table).locate(change.key).row == nullptr;
      draft_.put(change.table, change.key, {}, change.value, is_new);
    }
    draft_.settle();
  });
  whole ? commit(state) : roll_back();
  return whole;
}

bool WorkingSet::try_load(std::span<const Miss> misses) {
  if (!turn_.try_lock()) {
    hindered_loads_.store(true, std::memory_order_relaxed);
    return false;
  }
  // The caller may be a thread of an embedding program, which would go on after an exception.
  try {
    for (const Miss& miss : misses) load(miss);
    publish(versions_.newest().state);
  } catch (const std::bad_alloc&) {
    die("out of memory. Lower storage.cache_bytes, or give the process more memory");
  }
  turn_.unlock();
  return true;
}

void WorkingSet::load(const Miss& miss) {
  if (miss.rows == 0) {
    draft_.find(miss.table, miss.key);
  } else {
    size_t left = miss.rows;
    draft_.walk(
        miss.table, miss.direction, miss.key,
        [&](std::string_view key, std::string_view) {
          return --left > 0 && key.starts_with(miss.prefix);
        },
        miss.prefix);
  }
}

}  // namespace kvorum::storage

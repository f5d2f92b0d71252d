// WorkingSet: the rows that were recently used or changed, in memory, above a backing that has the
// others. Transactions change only memory. A write-back later brings the backing to the state of
// one commit. What readers and transactions see never depends on what is in memory. See README.md.
//
// Any thread may call these functions. One at a time has the turn, and may change the draft.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>

#include "base/function_ref.h"
#include "storage/store/store.h"
#include "storage/working_set/backing.h"
#include "storage/working_set/draft.h"
#include "storage/working_set/eviction.h"
#include "storage/working_set/packing.h"
#include "storage/working_set/turn.h"
#include "storage/working_set/versions.h"

namespace kvorum::storage {

struct WorkingSetOptions {
  uint64_t bytes_max = 0;
  // Where a transaction spills that has made `spill_after_bytes` and finds the memory used up.
  std::string spill_folder = {};
  uint64_t spill_after_bytes = 0;
  std::function<std::unique_ptr<BackingReader>()> new_backing_reader = {};
  // Gets keys whose rows a transaction is about to load from the backing. May be empty.
  std::function<void(std::span<const std::string_view> keys)> fetch = {};
  // Called when write_back() or tidy() should be called soon. It must not call them itself.
  std::function<void()> wake = {};
  // Called before a transaction if write-backs are behind. It waits for about so long, or until a
  // write-back has ended. Empty: transactions never wait.
  std::function<void(std::chrono::microseconds)> pause = {};
  MemoryHoles holes = {};
};

class WorkingSet {
 public:
  // `state` is that of the backing.
  WorkingSet(WorkingSetOptions options, const AppliedState& state);
  ~WorkingSet();
  WorkingSet(const WorkingSet&) = delete;
  WorkingSet& operator=(const WorkingSet&) = delete;

  // See Store.
  std::unique_ptr<Reader> new_reader();
  std::unique_ptr<Reader> new_long_reader();
  std::unique_ptr<Writer> new_writer();
  AppliedState applied_state();

  // Brings the backing to the state of the last commit, and returns that state. Waits for an open
  // transaction, but then transactions continue. One call at a time, and none during replace().
  AppliedState write_back(BackingWriter& backing) { return *write_back(backing, UINT64_MAX); }
  // The same, unless the rows that it would put have more than `bytes_max` by then.
  std::optional<AppliedState> write_back(BackingWriter& backing, uint64_t bytes_max);
  bool wants_write_back() const;
  // Whether transactions have to pause.
  bool is_behind() const;
  // While the backing has no room for a write-back, transactions do not wait for one. Only they can
  // remove what does not fit.
  void suspend_pauses(bool suspended) { pauses_suspended_.store(suspended); }
  // A second budget for unwritten changes, since each may rewrite a page on the disk. Not 0.
  void limit_unwritten_rows(uint64_t rows) { rows_max_.store(rows); }
  // Evicts and frees a little, as each commit does, or packs a few rows. True: call it again.
  bool tidy();
  // Forgets everything. `exchange` is called with the turn, and with a function that it must call
  // with the new state before anybody can read the new backing.
  using Exchanged = std::function<void(const AppliedState& state)>;
  void replace(const std::function<void(const Exchanged& exchanged)>& exchange);

  // From now on, `receive` gets all changes as ChangeSets, in order: one for each cut_changes() and
  // each write-back. It is called with the turn. Empty: nobody gets them.
  using ReceiveChanges = std::function<void(std::unique_ptr<ChangeSet>)>;
  void pass_changes_to(ReceiveChanges receive);
  void cut_changes();
  // Makes the changes of a ChangeSet again, in one transaction that ends in `state`. If `changes`
  // returns false, so does this, and nothing has changed.
  using MakeChange = FunctionRef<void(const RowChange&)>;
  bool redo(const AppliedState& state, const FunctionRef<bool(const MakeChange&)>& changes);
  // For a write-back that the caller makes itself. It has the changes so far, and the backing must
  // have all of them at end_write_back(). No other write-back may come in between, and replace()
  // gives it up.
  void begin_write_back();
  void end_write_back();

  uint64_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // What the backing lacks.
  Unwritten unwritten() const;

 private:
  friend class WorkingReader;
  friend class WorkingTransaction;

  // Rows that a reader had to get from the backing.
  struct Miss {
    Table table = Table::kKeys;
    std::string key;
    Direction direction = Direction::kForward;
    size_t rows = 0;  // that a walk passed; 0: a single key was looked up
    std::string prefix = {};
  };
  // Loads them, unless somebody else has the turn.
  bool try_load(std::span<const Miss> misses);
  void load(const Miss& miss);
  bool has_room() const { return bytes() < roomy_bytes(); }
  uint64_t roomy_bytes() const { return options_.bytes_max / 4 * 3; }
  // Whether the backing has changes that this version lacks.
  bool backing_is_ahead_of(const Version& version) const { return begun_.load() > version.number; }

  void note_view() {
    if (!viewed_.load(std::memory_order_relaxed)) viewed_.store(true, std::memory_order_relaxed);
  }
  bool prefers_brief() const;

  // For transactions, which have the turn from begin() to one of the others.
  void begin();
  void commit(const AppliedState& state);
  void roll_back();

  // The share of the budgets that so many changes take.
  double backlog(uint64_t bytes, uint64_t rows) const;
  void wait_for_write_backs();
  void freeze();
  bool tidy_step();
  SinceCut begin_change_set();
  void pass_changes(bool is_written_back);
  // Publishes the draft. Returns true if there is more to tidy.
  bool publish(const AppliedState& state);
  void publish_figures();

  const WorkingSetOptions options_;
  Turn turn_;
  PieceHeap heap_;
  Versions versions_;
  Draft draft_;
  Eviction eviction_;
  Packing packing_;
  Unwritten frozen_;             // of the running write-back
  uint64_t live_before_ = 0;     // PieceHeap::live_bytes() of the newest version
  uint64_t commits_ = 0;         // of transactions
  uint64_t commits_tidied_ = 0;  // when tidy() was last called

  ReceiveChanges receive_changes_;
  AppliedState cut_state_;  // where the next ChangeSet begins

  // The newest version whose changes may be in the backing.
  std::atomic<uint64_t> begun_{0};
  std::atomic<uint64_t> bytes_{0};
  std::atomic<uint64_t> changed_bytes_{0};  // since the last write-back began
  std::atomic<uint64_t> changed_rows_{0};   // the same
  std::atomic<uint64_t> rows_max_{~uint64_t{0}};
  std::atomic<bool> pauses_suspended_{false};
  std::atomic<uint64_t> unwritten_bytes_{0};
  std::atomic<uint64_t> unwritten_erasure_bytes_{0};
  std::atomic<uint64_t> unwritten_rows_{0};
  std::atomic<uint64_t> lone_commits_{0};                     // since the last short view or miss
  std::atomic<bool> hindered_loads_{false};                   // try_load() did not get the turn
  alignas(kCacheLineBytes) std::atomic<bool> viewed_{false};  // since the last commit
};

}  // namespace kvorum::storage

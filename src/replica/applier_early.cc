// Early execution: the applier of a leader executes an entry while the members log it, in a
// transaction that nobody sees. That transaction stays open until the applier's next work.
#include <utility>

#include "command/batch.h"
#include "replica/applier.h"

namespace kvorum::replica {

namespace {

constexpr uint64_t kEarlyPauseEntries = 16;
constexpr uint64_t kFewWrites = 16;

}  // namespace

void Applier::post_proposed(CommittedEntry proposed) {
  if (executes_early_.load()) post(Proposed{std::move(proposed)});
}

void Applier::end_early_execution() {
  if (executes_early_.exchange(false)) post(Overdue{});
}

// An open transaction keeps write-backs out, so it does not wait long for its commit.
void Applier::tick() {
  const uint64_t open = early_index_.load(std::memory_order_relaxed);
  if (std::exchange(early_index_at_tick_, open) == open && open != 0) post(Overdue{});
}

// With many writes, a brief transaction saves more than this would, but cannot be rolled back.
bool Applier::may_execute_early(const CommittedEntry& proposed) {
  if (!executes_early_.load()) return false;
  const raft::Index index = proposed.entry->id.index;
  const bool has_few_writes = command::BatchReader(proposed.entry->data).items() <= kFewWrites;
  const bool possible = !early_ && index.value() == state_.applied_index.load() + 1 && quick() &&
                        is_briefly_executed(proposed) && state_.rebuild_from.load() == 0 &&
                        !state_.loading.active();
  return possible && index >= early_from_ && (has_few_writes || !writer_->prefers_brief()) &&
         !writer_->take_hindered_loads();
}

void Applier::execute_early(CommittedEntry proposed) {
  Round round = begin_round(false);
  const Mark before = mark(round.live.events);
  Early& early =
      early_.emplace(Early{std::move(proposed), std::move(round), before, &writer_->begin()});
  early_index_.store(early.proposed.entry->id.index.value(), std::memory_order_relaxed);
  const std::optional<Attempt> done =
      execute_some({&early.proposed, 1}, *early.transaction, early.round, false);
  if (!done || done->part) take_back_early();
}

// Index and term identify an entry. A client that has begun to listen since the execution may need
// events that were not collected.
void Applier::settle_early(raft::EntryId committed) {
  if (!early_) return;
  Early& early = *early_;
  if (committed != early.proposed.entry->id || state_.interest.version() != early.round.listeners) {
    return take_back_early();
  }
  if (commit(*early.transaction, early.round, false)) {
    end_round(std::move(early.round), committed);
  } else {
    take_back(early.before, early.round.live.events);
  }
  end_early();
}

void Applier::take_back_early() {
  if (!early_) return;
  early_->transaction->rollback();
  take_back(early_->before, early_->round.live.events);
  executor_.forget_abandoned();
  early_from_ = early_->proposed.entry->id.index + kEarlyPauseEntries;
  end_early();
}

void Applier::end_early() {
  early_.reset();
  early_index_.store(0, std::memory_order_relaxed);
}

}  // namespace kvorum::replica

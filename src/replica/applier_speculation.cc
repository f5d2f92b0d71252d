// Speculative execution: the applier of a leader executes an entry while the members log it, in a
// transaction that nobody sees. That transaction stays open until the applier's next work.
#include <utility>

#include "command/batch.h"
#include "replica/applier.h"

namespace kvorum::replica {

namespace {

constexpr uint64_t kSpeculationPauseEntries = 16;
constexpr uint64_t kFewWrites = 16;

}  // namespace

void Applier::post_proposed(CommittedEntry proposed) {
  if (speculates_.load()) post(Proposed{std::move(proposed)});
}

void Applier::stop_speculating() {
  if (speculates_.exchange(false)) post(Overdue{});
}

// An open transaction keeps write-backs out, so it does not wait long for its commit.
void Applier::tick() {
  const uint64_t open = speculated_index_.load(std::memory_order_relaxed);
  if (std::exchange(speculated_index_at_tick_, open) == open && open != 0) post(Overdue{});
}

// With many writes, a brief transaction saves more than this would, but cannot be rolled back.
bool Applier::may_speculate(const CommittedEntry& proposed) {
  if (!speculates_.load()) return false;
  const raft::Index index = proposed.entry->id.index;
  const bool has_few_writes = command::BatchReader(proposed.entry->data).items() <= kFewWrites;
  const bool possible = !speculation_ && index.value() == state_.applied_index.load() + 1 &&
                        quick() && is_briefly_executed(proposed) &&
                        state_.rebuild_from.load() == 0 && !state_.loading.active();
  return possible && index >= speculate_from_ && (has_few_writes || !writer_->prefers_brief()) &&
         !writer_->take_hindered_loads();
}

void Applier::speculate(CommittedEntry proposed) {
  Round round = begin_round(false);
  const Mark before = mark(round.live.events);
  Speculation& speculation = speculation_.emplace(
      Speculation{std::move(proposed), std::move(round), before, &writer_->begin()});
  speculated_index_.store(speculation.proposed.entry->id.index.value(), std::memory_order_relaxed);
  const std::optional<Attempt> done =
      execute_some({&speculation.proposed, 1}, *speculation.transaction, speculation.round, false);
  if (!done || done->part) abort_speculation();
}

// Index and term identify an entry. A client that has begun to listen since the execution may need
// events that were not collected.
void Applier::settle_speculation(raft::EntryId committed) {
  if (!speculation_) return;
  Speculation& speculation = *speculation_;
  if (committed != speculation.proposed.entry->id ||
      state_.interest.version() != speculation.round.listeners) {
    return abort_speculation();
  }
  if (commit(*speculation.transaction, speculation.round, false)) {
    end_round(std::move(speculation.round), committed);
  } else {
    take_back(speculation.before, speculation.round.live.events);
  }
  clear_speculation();
}

void Applier::abort_speculation() {
  if (!speculation_) return;
  speculation_->transaction->rollback();
  take_back(speculation_->before, speculation_->round.live.events);
  executor_.forget_abandoned();
  speculate_from_ = speculation_->proposed.entry->id.index + kSpeculationPauseEntries;
  clear_speculation();
}

void Applier::clear_speculation() {
  speculation_.reset();
  speculated_index_.store(0, std::memory_order_relaxed);
}

}  // namespace kvorum::replica

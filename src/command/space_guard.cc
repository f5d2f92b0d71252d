#include "command/space_guard.h"

#include <algorithm>
#include <array>

#include "state/collection/due_work.h"

namespace kvorum::command {
namespace {

// With more room than this, writes are spared the lookups of an exact count.
constexpr uint64_t kAmpleRoomBytes = 1 << 30;
// More than the events of an ordinary part of an entry, so that a full disk leaves no gap for it.
constexpr uint64_t kHistoryRoomMin = 8 << 20;

// Redis runs them at its memory limit, although they can add rows.
constexpr std::array<std::string_view, 4> kRearrangingWrites{"smove", "xautoclaim", "xclaim",
                                                             "xreadgroup"};

}  // namespace

Growth growth_of(const CommandSpec& spec) {
  if (has_flag(spec, kFlagDenyOom)) return Growth::kAdds;
  // What only the node itself logs, such as the users, has limits of its own.
  if (has_flag(spec, kFlagOnlyInLog | kFlagFreesSpace) || !is_write(spec)) return Growth::kRemoves;
  if (!has_flag(spec, kFlagWrite)) return Growth::kPrepares;
  const bool rearranges =
      has_flag(spec, kFlagMovesValues) || std::ranges::count(kRearrangingWrites, spec.name) > 0;
  return rearranges ? Growth::kRearranges : Growth::kRemoves;
}

storage::Transaction& SpaceGuard::begin(storage::Transaction& transaction, UnixMillis stamp) {
  transaction_ = &transaction;
  budget_ = stored_ = read_space_budget(transaction);
  metered_ = budget_.has_value();
  history_bytes_ = transaction.applied_state().history.bytes;
  if (metered_) meter_.begin(transaction, budget_->room() < kAmpleRoomBytes);
  history_.begin(metered_ ? meter_ : transaction, stamp);
  if (!metered_) return transaction;
  history_.limit_growth(budget_->room() / 2, std::max(budget_->room_with_spare(), kHistoryRoomMin));
  return meter_;
}

void SpaceGuard::set_limit(uint64_t limit, uint64_t spare) {
  budget_ = {budget_.value_or(SpaceBudget()).used, std::min(limit, kNoLimit),
             std::min(spare, kNoLimit)};
}

void SpaceGuard::begin_item() {
  if (metered_) meter_.begin_write();
  growth_ = Growth::kRemoves;
  event_bytes_ = source_bytes_ = 0;
  before_.reset();
}

// As in Redis, a script that begins with a removal goes on: that is how queues are drained.
void SpaceGuard::begin_command(const CommandSpec& spec, bool in_script) {
  if (!metered_ || !is_write(spec)) return;
  end_command();
  if (runs_script(spec)) {
    added_before_script_ = meter_.counts().added;
    return first_in_script_.reset();
  }
  Growth growth = growth_of(spec);
  if (growth == Growth::kAdds) before_ = {meter_.counts().edits, history_.event_bytes()};
  if (in_script) {
    if (!first_in_script_) {
      first_in_script_ = growth;
      source_bytes_ += meter_.counts().added - added_before_script_;
    }
    if (first_in_script_ != Growth::kAdds) growth = std::min(growth, Growth::kRearranges);
  }
  growth_ = std::max(growth_, growth);
  // What an item frees does not count here, because the disk needs room for both.
  if (growth_ != Growth::kRemoves) {
    meter_.stop_beyond(std::max(budget_->room_with_spare(), kPassingBytesMin));
  }
}

// The events of a renewal are free: on a full disk, the history drops as much as it gains.
void SpaceGuard::end_command() {
  if (before_ && meter_.counts().edits != before_->edits) {
    event_bytes_ += history_.event_bytes() - before_->event_bytes;
  }
  before_.reset();
}

bool SpaceGuard::end_item(Keyspace& keys) {
  if (!metered_) return true;
  if (meter_.stopped()) return false;
  end_command();
  const MeteredTransaction::Counts& counts = meter_.counts();
  if (growth_ != Growth::kRemoves) {
    const uint64_t room = growth_ == Growth::kAdds ? budget_->room() : budget_->room_with_spare();
    const uint64_t needed = counts.added - source_bytes_ + event_bytes_;
    const uint64_t covered = room + counts.freed;
    if (needed > covered && !frees_enough(keys, needed - covered)) return false;
  }
  budget_->used += counts.added;
  meter_.end_write();
  return true;
}

// Nobody knows the size of a large collection, so its rows are only read if the answer matters.
bool SpaceGuard::frees_enough(Keyspace& keys, uint64_t bytes) const {
  uint64_t found = 0;
  for (const auto& [row, progress] : meter_.counts().abandoned) {
    found += abandoned_bytes(keys, row, progress, bytes - found);
    if (found >= bytes) return true;
  }
  return false;
}

void SpaceGuard::end() {
  if (!budget_) return;
  const uint64_t history_bytes = transaction_->applied_state().history.bytes;
  budget_->used += history_bytes - std::min(history_bytes, history_bytes_);
  if (budget_ != stored_ || (metered_ && meter_.erased_all())) {
    write_space_budget(*transaction_, *budget_);
  }
}

}  // namespace kvorum::command

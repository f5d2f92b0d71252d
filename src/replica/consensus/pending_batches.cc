#include "replica/consensus/pending_batches.h"

#include <algorithm>
#include <utility>

namespace kvorum::replica {

void PendingBatches::add(BatchOrigin origin, std::string data, uint64_t deadline_tick,
                         std::string spare) {
  Batch batch;
  batch.origin = std::move(origin);
  batch.data = std::move(data);
  batch.spare = std::move(spare);
  batch.deadline_tick = deadline_tick;
  batches_.push_back(std::move(batch));
}

bool PendingBatches::has_large() const {
  return std::ranges::any_of(
      batches_, [](const Batch& batch) { return batch.data.size() >= kLargeEntryBytes; });
}

bool PendingBatches::has_handed_over() const {
  return std::ranges::any_of(batches_,
                             [](const Batch& batch) { return batch.handed_over != raft::Index(); });
}

void PendingBatches::announce() {
  Batch batch;
  batch.data = command::BatchBuilder().take();
  batch.given_up = true;
  batches_.push_back(std::move(batch));
}

std::string PendingBatches::Batch::copy() {
  if (spare.empty()) return data;
  command::identify(spare, *command::identity_of(data));
  return std::exchange(spare, {});
}

void PendingBatches::send(const Propose& propose, Moment now, size_t window_bytes) {
  size_t bytes_before = 0;
  for (Batch& batch : batches_) {
    if (batch.handed_over != raft::Index()) continue;
    if (bytes_before > window_bytes) return;
    bytes_before += batch.data.size();
    if (batch.under_way) continue;
    const bool first_time = batch.sequence == 0;
    if (first_time) {
      batch.sequence = ++last_sequence_;
      command::identify(batch.data, {node_, incarnation_, batch.sequence});
    }
    if (propose(batch.data, [&batch] { return batch.copy(); })) {
      batch.under_way = true;
      batch.sent = now;
      continue;
    }
    if (!first_time) return;
    // The batch never left this node, so the next one can have its number.
    --last_sequence_;
    batch.sequence = 0;
    return command::take_identity(batch.data);
  }
}

void PendingBatches::lose_overdue(Moment now, uint64_t resend_ticks) {
  constexpr uint64_t kLargeFactor = 3;
  const auto is_large = [](const Batch& batch) { return batch.data.size() >= kLargeEntryBytes; };
  const auto is_overdue = [&](const Batch& batch) {
    return is_large(batch)
               ? now.patient_tick >= batch.sent.patient_tick + kLargeFactor * resend_ticks
               : now.tick >= batch.sent.tick + resend_ticks;
  };
  if (batches_.empty()) return;
  const Batch& first = batches_.front();
  if (!first.under_way || first.handed_over != raft::Index() || !is_overdue(first)) return;
  for (Batch& batch : batches_) {
    if (!is_large(batch) || is_overdue(batch)) batch.under_way = false;
  }
}

void PendingBatches::lost() {
  for (Batch& batch : batches_) batch.under_way = false;
}

void PendingBatches::lost_from(uint64_t incarnation, uint64_t sequence) {
  if (incarnation != incarnation_) return;
  for (Batch& batch : batches_) {
    if (batch.sequence >= sequence) batch.under_way = false;
  }
}

bool PendingBatches::withdraw(uint32_t loop, uint64_t number, const std::set<size_t>& items) {
  for (Batch& batch : batches_) {
    if (batch.given_up || batch.origin.loop != loop || batch.origin.batch != number) continue;
    command::withdraw_items(batch.data, items);
    batch.spare.clear();
    return batch.sequence == 0;
  }
  return false;
}

PendingBatches::Batch* PendingBatches::find(const command::BatchIdentity& identity) {
  if (identity.node != node_ || identity.incarnation != incarnation_) return nullptr;
  const auto batch = std::ranges::find(batches_, identity.sequence, &Batch::sequence);
  return batch != batches_.end() ? &*batch : nullptr;
}

const BatchOrigin* PendingBatches::Batch::share_origin() {
  if (given_up) return nullptr;
  if (!origin.answered) origin.answered = std::make_shared<std::atomic<bool>>();
  return &origin;
}

const BatchOrigin* PendingBatches::share_origin(const command::BatchIdentity& identity) {
  Batch* const batch = find(identity);
  return batch != nullptr ? batch->share_origin() : nullptr;
}

std::optional<BatchOrigin> PendingBatches::hand_over(const command::BatchIdentity& identity,
                                                     raft::Index index) {
  Batch* const batch = find(identity);
  if (batch == nullptr) return std::nullopt;
  batch->handed_over = index;
  const BatchOrigin* const origin = batch->share_origin();
  return origin != nullptr ? std::optional(*origin) : std::nullopt;
}

void PendingBatches::executed(raft::Index applied, const storage::Proposer& own,
                              const Refuse& unknown) {
  const uint64_t executed = own.incarnation == incarnation_ ? own.sequence : 0;
  std::erase_if(batches_, [&](Batch& batch) {
    const bool done = batch.sequence != 0 && batch.sequence <= executed;
    if (done && batch.handed_over == raft::Index() && !batch.given_up) unknown(batch.origin);
    // Its entry came too early and had no effect, so the batch is sent again.
    if (!done && batch.handed_over != raft::Index() && batch.handed_over <= applied) {
      batch.handed_over = {};
      batch.under_way = false;
    }
    return done;
  });
}

void PendingBatches::expire(uint64_t tick, const Refuse& refuse, const Refuse& unknown,
                            bool applier_stalls) {
  std::erase_if(batches_, [&](Batch& batch) {
    const bool late =
        batch.deadline_tick <= tick && (batch.handed_over == raft::Index() || applier_stalls);
    if (!late || batch.given_up) return false;
    if (batch.sequence == 0) {
      refuse(batch.origin);
      return true;
    }
    unknown(batch.origin);
    batch.given_up = true;
    batch.origin = {};
    batch.spare.clear();
    batch.data = command::BatchBuilder().take();
    command::identify(batch.data, {node_, incarnation_, batch.sequence});
    return false;
  });
}

}  // namespace kvorum::replica

#include "replica/consensus/writes.h"

#include <map>

#include "base/check.h"
#include "command/batch.h"
#include "raft/configuration.h"
#include "raft/limits.h"
#include "replica/members/first_write.h"

namespace kvorum::replica {

namespace {

constexpr std::string_view kUncertain =
    "UNCERTAIN the write was sent out but not executed here in time: it may or may not have "
    "happened. Read, then decide";
constexpr std::string_view kReplyLost =
    "UNCERTAIN the write happened, but its reply is lost: this node was brought up to date by a "
    "snapshot. Read, then decide";
constexpr std::string_view kNoLeaderToWrite =
    "CLUSTERDOWN there is no leader; nothing was written, try again";
constexpr std::string_view kBusy = "TRYAGAIN too many writes are under way; nothing was written";
constexpr std::string_view kTooLong =
    "ERR the writes are too long to be replicated together; nothing was written: write less at "
    "once";

// A refused batch is sent again after this many ticks.
constexpr uint64_t kRefusedPauseTicks = 2;
// With more than this unsent, the link to the leader may drop a large batch.
constexpr size_t kForwardedBytesMax = 8 << 20;
constexpr int kLoopsMax = 64;
// The disk's reserve has room for this.
constexpr uint64_t kAlwaysLoggedBytes = 256 << 10;

}  // namespace

void Writes::add(BatchOrigin origin, std::string data, std::string spare) {
  if (data.size() + command::kIdentityBytes > raft::kEntryDataBytesMax) {
    return refuse(origin, kTooLong);
  }
  group_.add(origin.loop, command::BatchReader(data).items(), data.size());
  pending_batches_.add(std::move(origin), std::move(data),
                       large_.patient_tick() + ticks_.of(options_.request_timeout),
                       std::move(spare));
}

// What was sent to a former leader may be lost.
void Writes::leader_changed() {
  pending_batches_.lost();
  order_.begin_term(core_.term());
  users_changed_at_ = {};
  paused_until_tick_ = 0;
}

void Writes::linked(raft::NodeId peer) {
  if (peer == core_.leader()) pending_batches_.lost();
}

std::optional<Monotonic> Writes::send() {
  const Monotonic now = clock_.monotonic();
  if (!withdrawals_.empty()) group_.note_sent(now);
  const bool is_answered = !pending_batches_.has_sent() && !order_.has_unexecuted();
  if (const std::optional<Monotonic> until = group_.decide(is_answered, now)) return until;
  propose_held();
  send_pending_batches();
  return std::nullopt;
}

// What can be sent at once is not withdrawn: a client that only closes its side of the connection,
// or has a very short timeout, still gets what there is.
void Writes::send_pending_batches() {
  if (pending_batches_.empty()) return withdrawals_.clear();
  pending_batches_.send([this](const std::string& data,
                               const PendingBatches::Copy& copy) { return send_batch(data, copy); },
                        now(), core_.role() == raft::Role::kLeader ? SIZE_MAX : kForwardedBytesMax);
  // A batch is rewritten once, however many of its clients have left.
  std::map<std::pair<uint32_t, uint64_t>, std::vector<Withdraw>> by_batch;
  for (Withdraw& each : std::exchange(withdrawals_, {})) {
    by_batch[{each.loop, each.batch}].push_back(std::move(each));
  }
  for (auto& [batch, withdrawals] : by_batch) {
    std::set<size_t> items;
    for (Withdraw& each : withdrawals) items.merge(each.items);
    if (!pending_batches_.withdraw(batch.first, batch.second, items)) continue;
    for (const Withdraw& each : withdrawals) {
      if (each.unsent) each.unsent();
    }
  }
}

bool Writes::send_batch(const std::string& data, const PendingBatches::Copy& copy) {
  if (core_.role() == raft::Role::kLeader) {
    if (!time_.known()) return false;
    const command::BatchIdentity identity = *command::identity_of(data);
    const Turn turn = order_.turn_of(identity);
    if (turn == Turn::kKnown) return true;
    if (turn == Turn::kOutOfOrder || !may_propose(data)) return false;
    propose(copy(), identity);
    return true;
  }
  if (core_.leader() == raft::kNoNode || ticks_.now() < paused_until_tick_) return false;
  // This node has not received any entries yet. The snapshot that it will get may contain the
  // write, but not its reply.
  if (core_.commit_index() == raft::Index()) return false;
  // A leader of an earlier release would log the batch at a level that it was not made for.
  if (!core_.configuration().level.is_served()) return false;
  peers_.send(core_.leader(), peer::ForwardedBatch{copy()});
  return true;
}

void Writes::propose_held() {
  if (core_.role() != raft::Role::kLeader || !time_.known()) return;
  order_.release([this](const command::BatchIdentity& identity, std::string& data) {
    if (!may_propose(data)) return false;
    propose(std::move(data), identity);
    return true;
  });
}

void Writes::forwarded(raft::NodeId from, peer::ForwardedBatch& batch) {
  const std::optional<command::BatchIdentity> identity = command::identity_of(batch.data);
  if (!identity || identity->node != from || batch.data.size() > raft::kEntryDataBytesMax) return;
  if (raft::find_member(core_.configuration().members, from) == nullptr) return;
  if (take_forwarded(*identity, std::move(batch.data))) return;
  peers_.send(from, peer::BatchRefused{identity->incarnation, identity->sequence});
}

// Returns false if the batch's node must send it again.
bool Writes::take_forwarded(const command::BatchIdentity& identity, std::string data) {
  if (core_.role() != raft::Role::kLeader || !time_.known()) return false;
  const Turn turn = order_.turn_of(identity);
  if (turn == Turn::kKnown) return true;
  // A member's group is a batch from each of its loops, so each batch counts as a writer.
  uint64_t writer = ~identity.node.value();
  for (int tries = 0; tries < kLoopsMax && group_.is_unanswered(writer); ++tries) --writer;
  group_.add(writer, command::BatchReader(data).items(), data.size());
  const bool may_wait = group_.has_slow_disk() && data.size() < kLargeEntryBytes;
  if (turn == Turn::kOutOfOrder || may_wait || !may_propose(data)) {
    return order_.hold(identity, std::move(data));
  }
  propose(std::move(data), identity);
  return true;
}

void Writes::refused_by(raft::NodeId from, const peer::BatchRefused& refused) {
  if (from != core_.leader()) return;
  pending_batches_.lost_from(refused.incarnation, refused.sequence);
  // Sending a large batch again copies it.
  const bool large = pending_batches_.has_large();
  paused_until_tick_ = large ? ticks_.after(options_.resend) : ticks_.now() + kRefusedPauseTicks;
}

bool Writes::may_propose(const std::string& data) {
  return admit_batch(core_, data, time_.now()) && core_.may_propose(data.size()) &&
         !waits_for_disk(data.size());
}

// Each batch was admitted by itself, but a log that cannot take them together would be blocked. So
// a batch waits for those before it. On a low disk it also waits for the checkpoint that removes
// them from the log. If the disk is too small even then, the leader hands over.
bool Writes::waits_for_disk(uint64_t bytes) {
  const uint64_t pending = core_.pending_bytes();
  if (pending > 0 && ticks_.now() < drains_until_tick_) return true;
  if (pending + bytes <= kAlwaysLoggedBytes) return false;
  const uint64_t free = state_.disk_free_bytes.load() + state_.reserve_bytes.load();
  if (pending + bytes <= free / 4) return false;
  if (pending > 0) {
    // Hold back shorter batches too, or they could starve this one.
    drains_until_tick_ = ticks_.now() + kRefusedPauseTicks;
    return true;
  }
  const uint64_t needed = bytes + bytes / 8;
  return state_.short_of_disk() && needed > free && needed <= free + state_.wal_bytes.load();
}

void Writes::propose(std::string data, const command::BatchIdentity& identity) {
  const bool changes_users = command::BatchReader(data).changes_users();
  const auto id = core_.propose(std::move(data), time_.now());
  CHECK(id.has_value(), "the core had room for the batch");
  if (changes_users) users_changed_at_ = id->index;
  order_.proposed(identity, id->index);
}

std::optional<BatchOrigin> Writes::origin_of(const raft::Entry& entry) {
  if (pending_batches_.empty() || entry.kind != raft::EntryKind::kCommands) return std::nullopt;
  std::optional<command::BatchIdentity> identity = command::identity_of(entry.data);
  if (!identity) return std::nullopt;
  if (!pending_batches_.has_handed_over()) applier_seen_tick_ = large_.patient_tick();
  return pending_batches_.hand_over(*identity, entry.id.index);
}

std::optional<CommittedEntry> Writes::for_speculation(const raft::EntryPtr& entry) {
  if (entry->kind != raft::EntryKind::kCommands) return std::nullopt;
  const std::optional<command::BatchIdentity> identity = command::identity_of(entry->data);
  const BatchOrigin* origin = identity ? pending_batches_.share_origin(*identity) : nullptr;
  if (origin == nullptr || !origin->brief) return std::nullopt;
  return CommittedEntry{entry, *origin};
}

void Writes::executed(raft::EntryId last, std::vector<storage::Proposer> proposers) {
  applier_seen_tick_ = large_.patient_tick();
  if (!pending_batches_.empty()) {
    const storage::Proposer* own = storage::find_proposer(proposers, pending_batches_.node());
    pending_batches_.executed(last.index, own != nullptr ? *own : storage::Proposer{},
                              [this](const BatchOrigin& origin) { refuse(origin, kReplyLost); });
  }
  order_.executed(last, std::move(proposers));
}

void Writes::tick() {
  if (pending_batches_.empty()) return;
  pending_batches_.lose_overdue(now(), ticks_.of(options_.resend));
  const auto room = core_.may_propose(raft::kEntryDataBytesMax);
  const bool busy = room ? state_.short_of_disk() : room.error() == raft::ProposeError::kBusy;
  pending_batches_.expire(
      large_.patient_tick(),
      [&](const BatchOrigin& origin) { refuse(origin, busy ? kBusy : kNoLeaderToWrite); },
      [this](const BatchOrigin& origin) { refuse(origin, kUncertain); },
      large_.patient_tick() >= applier_seen_tick_ + ticks_.of(options_.request_timeout));
}

void Writes::refuse(const BatchOrigin& origin, std::string_view error) {
  if (!origin.claim_answer()) return;
  BatchOutcome outcome{origin.batch, {}, std::string(error)};
  outcome.timed_out = error == kBusy || error == kNoLeaderToWrite || error == kUncertain;
  // A batch that `order_` knows to be executed is no longer pending.
  const storage::Proposer* own = storage::find_proposer(order_.executed(), pending_batches_.node());
  if (own != nullptr) outcome.unexecuted_at = own->index;
  clients_.batch_done(origin.loop, std::move(outcome));
}

}  // namespace kvorum::replica

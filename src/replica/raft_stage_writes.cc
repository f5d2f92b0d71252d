// The part of the raft stage that handles batches: from this node's clients to the leader, into the
// log, and back to the clients once they are executed.
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "command/batch.h"
#include "raft/configuration.h"
#include "raft/limits.h"
#include "replica/applier.h"
#include "replica/raft_stage.h"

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

}  // namespace

void RaftStage::handle(Propose& message) {
  if (message.data.size() + command::kIdentityBytes > raft::kEntryDataBytesMax) {
    return refuse(message.origin, kTooLong);
  }
  pending_batches_.add(std::move(message.origin), applier_->loggable(std::move(message.data)),
                       ticks_ + ticks_of(options_.request_timeout));
}

void RaftStage::handle(Withdraw& message) {
  withdrawals_.push_back(std::move(message));
}

// What can be sent at once is not withdrawn: a client that only closes its side of the connection,
// or has a very short timeout, still gets what there is.
void RaftStage::send_pending_batches() {
  if (pending_batches_.empty()) return withdrawals_.clear();
  pending_batches_.send([this](const std::string& data) { return send_batch(data); },
                        [this](const BatchOrigin& origin) { refuse(origin, kBusy); }, ticks_);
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

Sent RaftStage::send_batch(const std::string& data) {
  if (core_.role() == raft::Role::kLeader) {
    if (!time_.known()) return Sent::kLater;
    const command::BatchIdentity identity = *command::identity_of(data);
    const Turn turn = order_.turn_of(identity);
    if (turn == Turn::kEarly) return Sent::kLater;
    if (turn == Turn::kKnown) return Sent::kTaken;
    auto proposed = propose(data, identity);
    if (proposed) return Sent::kTaken;
    return proposed.error() == raft::ProposeError::kBusy ? Sent::kRefused : Sent::kLater;
  }
  if (core_.leader() == raft::kNoNode || ticks_ < hold_batches_until_tick_) return Sent::kLater;
  // This node has not received any entries yet. The snapshot that it will get may contain the
  // write, but not its reply.
  if (core_.commit_index() == raft::Index()) return Sent::kLater;
  peers_.send(core_.leader(), peer::ForwardedBatch{data});
  return Sent::kTaken;
}

void RaftStage::propose_held() {
  if (core_.role() != raft::Role::kLeader || !time_.known()) return;
  order_.release([this](const command::BatchIdentity& identity, const std::string& data) {
    return propose(data, identity).has_value();
  });
}

void RaftStage::from_peer(raft::NodeId from, peer::ForwardedBatch& batch) {
  const std::optional<command::BatchIdentity> identity = command::identity_of(batch.data);
  if (!identity || identity->node != from || !applier_->can_execute(batch.data)) return;
  if (raft::find_member(core_.configuration().members, from) == nullptr) return;
  if (take_forwarded(*identity, std::move(batch.data))) return;
  peers_.send(from, peer::BatchRefused{identity->incarnation, identity->sequence});
}

// Returns false if the batch's node must send it again.
bool RaftStage::take_forwarded(const command::BatchIdentity& identity, std::string data) {
  if (core_.role() != raft::Role::kLeader || !time_.known()) return false;
  const Turn turn = order_.turn_of(identity);
  if (turn == Turn::kKnown) return true;
  if (turn == Turn::kEarly) return order_.hold(identity, std::move(data));
  return propose(std::move(data), identity).has_value();
}

void RaftStage::from_peer(raft::NodeId from, peer::BatchRefused& refused) {
  if (from != core_.leader()) return;
  pending_batches_.lost_from(refused.incarnation, refused.sequence);
  hold_batches_until_tick_ = ticks_ + kRefusedPauseTicks;
}

tl::expected<void, raft::ProposeError> RaftStage::propose(std::string data,
                                                          const command::BatchIdentity& identity) {
  auto id = core_.propose(std::move(data), time_.now());
  if (!id) return tl::unexpected(id.error());
  order_.proposed(identity, id->index);
  return {};
}

std::optional<BatchOrigin> RaftStage::origin_of(const raft::Entry& entry) {
  if (pending_batches_.empty() || entry.kind != raft::EntryKind::kCommands) return std::nullopt;
  std::optional<command::BatchIdentity> identity = command::identity_of(entry.data);
  if (!identity) return std::nullopt;
  return pending_batches_.hand_over(*identity, entry.id.index);
}

void RaftStage::executed(raft::EntryId last, std::vector<storage::Proposer> proposers) {
  const storage::Proposer* own = storage::find_proposer(proposers, pending_batches_.node());
  if (own != nullptr && incarnations_.forgotten(own->incarnation))
    die(explain_old_folder(own->node));
  if (!pending_batches_.empty()) {
    pending_batches_.executed(last.index, own != nullptr ? *own : storage::Proposer{},
                              [this](const BatchOrigin& origin) { refuse(origin, kReplyLost); });
  }
  order_.executed(last, std::move(proposers));
}

void RaftStage::look_after_pending_batches() {
  if (pending_batches_.empty()) return;
  if (pending_batches_.overdue(ticks_, ticks_of(options_.resend))) pending_batches_.lost();
  pending_batches_.expire(
      ticks_, [this](const BatchOrigin& origin) { refuse(origin, kNoLeaderToWrite); },
      [this](const BatchOrigin& origin) { refuse(origin, kUncertain); });
}

void RaftStage::refuse(const BatchOrigin& origin, std::string_view error) {
  clients_.batch_done(origin.loop, {origin.batch, {}, std::string(error)});
}

}  // namespace kvorum::replica

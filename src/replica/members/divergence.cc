// RaftStage's part in rebuilding a node whose state differs from the majority's. The node's log is
// right, so it stays a member and a voter. Only the state that it made from the log is replaced:
//
// 1. The leader accuses it (see StateCheck). A leader that is wrong itself hands over first.
// 2. It restarts without serving clients, and asks the leader for a snapshot.
// 3. The snapshot replaces its state. It restarts again and executes the later entries of its log.
//
//   note = "diverged" how       from the leader: your state differs
//        | "rebuild" index      to the leader: I need a snapshot that reaches this index
#include <chrono>
#include <utility>

#include "base/parse_number.h"
#include "raft/configuration.h"
#include "replica/applier.h"
#include "replica/raft_stage.h"

namespace kvorum::replica {

namespace {

constexpr std::chrono::milliseconds kStepEvery{1000};

}  // namespace

// If this is true, no other node may be given this node's state.
bool RaftStage::has_wrong_state() const {
  return !divergence_.empty() || state_.rebuild_from.load(std::memory_order_relaxed) != 0;
}

void RaftStage::accuse(raft::NodeId member, std::string how) {
  if (member == pending_batches_.node()) {
    divergence_ = std::move(how);
  } else {
    peers_.send(member, peer::Request{0, {"diverged", std::move(how)}});
  }
}

void RaftStage::hear_of_divergence(raft::NodeId from, const AdminWords& note) {
  if (note.size() != 2 || has_wrong_state()) return;
  if (note[0] == "diverged" && from == core_.leader()) divergence_ = note[1];
  if (note[0] != "rebuild" || core_.role() != raft::Role::kLeader) return;
  const raft::Member* member = raft::find_member(core_.configuration().members, from);
  const std::optional<uint64_t> index = parse_number<uint64_t>(note[1]);
  if (member != nullptr && index) peers_.send_snapshot(*member, raft::Index(*index));
}

void RaftStage::look_after_divergence() {
  if (!has_wrong_state() || ticks_ < next_rebuild_step_tick_) return;
  if (core_.leader() == raft::kNoNode) return;
  const bool leads = core_.role() == raft::Role::kLeader;
  // This is refused until another voter has answered this leader, and tried again at the next tick.
  if (leads && !core_.transfer_leadership(raft::kNoNode)) return;
  next_rebuild_step_tick_ = ticks_ + ticks_of(kStepEvery);
  if (leads) return;
  if (!divergence_.empty()) {
    peers_.diverged(std::exchange(divergence_, {}));
  } else {
    peers_.send(core_.leader(),
                peer::Request{0, {"rebuild", std::to_string(state_.rebuild_from.load())}});
  }
}

// Returns false if the snapshot has another purpose, or if the log does not hold all that it
// contains.
bool RaftStage::rebuild(Install& message) {
  const raft::Index last = message.snapshot.meta.last.index;
  const uint64_t from = state_.rebuild_from.load(std::memory_order_relaxed);
  const raft::CoreStatus status = core_.status();
  if (from == 0 || last.value() < from || status.role == raft::Role::kLeader ||
      status.hard_state.commit < last || status.persisted < last) {
    return false;
  }
  applier_->post_rebuild(std::move(message.snapshot),
                         [this, done = std::move(message.done)](Status replaced) {
                           if (replaced) peers_.rebuilt();
                           if (done) done(std::move(replaced));
                         });
  return true;
}

}  // namespace kvorum::replica

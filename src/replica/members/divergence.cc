#include "replica/members/divergence.h"

#include <chrono>
#include <utility>

#include "base/parse_number.h"
#include "raft/configuration.h"
#include "replica/applier.h"

namespace kvorum::replica {

namespace {

constexpr std::chrono::milliseconds kStepEvery{1000};

}  // namespace

bool Divergence::has_wrong_state() const {
  return !difference_.empty() || state_.rebuild_from.load(std::memory_order_relaxed) != 0;
}

void Divergence::accuse(raft::NodeId member, std::string how) {
  if (member == self_) {
    difference_ = std::move(how);
  } else {
    peers_.send(member, peer::Request{0, {"diverged", std::move(how)}});
  }
}

void Divergence::heard(raft::NodeId from, const std::vector<std::string>& note) {
  if (note.size() != 2 || has_wrong_state()) return;
  if (note[0] == "diverged" && from == core_.leader()) difference_ = note[1];
  if (note[0] != "rebuild" || core_.role() != raft::Role::kLeader) return;
  const raft::Member* member = raft::find_member(core_.configuration().members, from);
  const std::optional<uint64_t> index = parse_number<uint64_t>(note[1]);
  if (member != nullptr && index) peers_.send_snapshot(*member, raft::Index(*index));
}

void Divergence::tick() {
  if (!has_wrong_state() || ticks_.now() < next_step_tick_) return;
  if (core_.leader() == raft::kNoNode) return;
  const bool leads = core_.role() == raft::Role::kLeader;
  // This is refused until another voter has answered this leader, and tried again at the next tick.
  if (leads && !core_.transfer_leadership(raft::kNoNode)) return;
  next_step_tick_ = ticks_.after(kStepEvery);
  if (leads) return;
  if (!difference_.empty()) {
    peers_.diverged(std::exchange(difference_, {}));
  } else {
    peers_.send(core_.leader(),
                peer::Request{0, {"rebuild", std::to_string(state_.rebuild_from.load())}});
  }
}

bool Divergence::rebuild(Snapshot& snapshot, Completion& done, Applier& applier) {
  const raft::Index last = snapshot.meta.last.index;
  const uint64_t from = state_.rebuild_from.load(std::memory_order_relaxed);
  const raft::CoreStatus status = core_.status();
  if (from == 0 || last.value() < from || status.role == raft::Role::kLeader ||
      status.hard_state.commit < last || status.persisted < last) {
    return false;
  }
  applier.post_rebuild(std::move(snapshot), [this, done = std::move(done)](Status replaced) {
    if (replaced) peers_.rebuilt();
    if (done) done(std::move(replaced));
  });
  return true;
}

}  // namespace kvorum::replica

#include "replica/members/divergence.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "base/logger.h"
#include "raft/configuration.h"
#include "replica/applier.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<std::string> kDivergedNote{"diverged"};
constexpr NoteType<raft::Index> kRebuildNote{"rebuild"};
constexpr NoteType<std::string> kDamagedNote{"damaged"};
constexpr NoteType<std::string> kUnableNote{"unable"};

constexpr std::chrono::milliseconds kStepEvery{1000};
// A damaged node gives no wrong answers. So there is time to answer the command that found the
// damage, and for its clients to follow a new leader.
constexpr std::chrono::milliseconds kServesDamagedFor{5000};
constexpr std::chrono::milliseconds kUnableFor{2500};
constexpr std::chrono::milliseconds kInVainAfter{10'000};

}  // namespace

bool Divergence::has_wrong_state() const {
  return !difference_.empty() || state_.scrub.damaged.load() ||
         state_.rebuild_from.load(std::memory_order_relaxed) != 0;
}

void Divergence::accuse(raft::NodeId member, std::string how) {
  if (member == self_) {
    difference_ = std::move(how);
  } else {
    peers_.tell(member, kDivergedNote(how));
  }
}

void Divergence::heard(raft::NodeId from, const Note& note) {
  if (from == core_.leader()) {
    if (const auto diverged = kDivergedNote.read(note); diverged && state_.rebuild_from.load() == 0)
      difference_ = std::get<0>(*diverged);
    if (kUnableNote.read(note)) unable_until_tick_ = ticks_.after(kUnableFor);
  }
  const auto rebuild = kRebuildNote.read(note);
  if (core_.role() != raft::Role::kLeader || (!rebuild && !kDamagedNote.read(note))) return;
  if (has_wrong_state()) return peers_.tell(from, kUnableNote("store"));
  core_.keep_files_for(from);
  const raft::Member* member = raft::find_member(core_.configuration().members, from);
  if (member != nullptr && rebuild) peers_.send_snapshot(*member, std::get<0>(*rebuild));
}

void Divergence::leader_changed() {
  if (handovers_ < core_.configuration().voters.size()) next_step_tick_ = 0;
}

void Divergence::judge_leader() {
  if (core_.role() == raft::Role::kLeader && has_wrong_state()) {
    unable_until_tick_ = ticks_.after(kUnableFor);
  }
  const bool unable = ticks_.now() < unable_until_tick_;
  if (!unable) {
    in_vain_from_tick_ = ticks_.after(kInVainAfter);
    handovers_ = 0;
  }
  if (unable || core_.leader() == raft::kNoNode || !state_.scrub.damaged.load()) {
    serves_until_tick_ = ticks_.after(kServesDamagedFor);
  }
}

void Divergence::tick() {
  judge_leader();
  if (!has_wrong_state() || ticks_.now() < next_step_tick_) return;
  if (core_.leader() == raft::kNoNode) return;
  const bool leads = core_.role() == raft::Role::kLeader;
  const bool is_rebuilt = state_.rebuild_from.load() != 0;
  if (!is_rebuilt && difference_.empty()) {
    if (leads) return;  // DiskHandover looks for a voter without damage
    if (ticks_.now() >= serves_until_tick_) difference_ = kOwnDamage;
  }
  // This is refused until another voter has answered this leader, and tried again at the next tick.
  if (leads && !hand_over()) return;
  next_step_tick_ = ticks_.after(kStepEvery);
  if (leads) return;
  if (!difference_.empty()) {
    peers_.diverged(std::exchange(difference_, {}));
  } else if (!is_rebuilt) {
    peers_.tell(core_.leader(), kDamagedNote("store"));
  } else {
    peers_.tell(core_.leader(), kRebuildNote(raft::Index(state_.rebuild_from.load())));
  }
}

// The voters take turns, because the last one may be rebuilt too, and have handed back.
bool Divergence::hand_over() {
  std::vector<raft::PeerStatus> voters = core_.status().progress;
  std::erase_if(voters,
                [](const raft::PeerStatus& peer) { return peer.learner || !peer.recently_active; });
  const auto next = std::ranges::min_element(voters, {}, [this](const raft::PeerStatus& peer) {
    return std::tuple(peer.snapshot_pending, peer.id <= last_target_, peer.id);
  });
  if (next == voters.end() || !core_.transfer_leadership(next->id)) return false;
  last_target_ = next->id;
  ++handovers_;
  log_warning("the data of this leader must be rebuilt: handing over to node {}", next->id);
  return true;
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

#include "replica/members/lack_of_room.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/logger.h"
#include "peer/snapshot_protocol.h"
#include "raft/configuration.h"
#include "raft/quorum.h"

namespace kvorum::replica {
namespace {

constexpr NoteType<raft::Index> kStuckNote{"stuck"};
constexpr NoteType<raft::Index, raft::Index, uint64_t> kSpareNote{"spare"};

// Longer than the leader believes that a disk has room (DiskHandover). So two members never give
// up their stores because each counts on the other.
constexpr std::chrono::milliseconds kStuckAfter{4000};
constexpr std::chrono::milliseconds kAskForSpareEvery{1000};
// One answer may be about an entry that was committed a moment ago.
constexpr int kGoodAnswersMin = 3;
// For what the node logs until it is rebuilt.
constexpr uint64_t kRebuildSlackBytes = 8 << 20;

}  // namespace

raft::Index held_by_majority(const raft::CoreStatus& leader,
                             const std::function<bool(raft::NodeId)>& counts) {
  const raft::Configuration& configuration = leader.configuration;
  if (raft::is_joint(configuration) || leader.configuration_index > leader.hard_state.commit) {
    return {};
  }
  const uint64_t held = raft::quorum_value(configuration, [&](raft::NodeId voter) -> uint64_t {
    if (voter == leader.id) return leader.persisted.value();
    const auto peer = std::ranges::find(leader.progress, voter, &raft::PeerStatus::id);
    return peer != leader.progress.end() && counts(voter) ? peer->match.value() : 0;
  });
  return std::min(raft::Index(held), leader.hard_state.commit);
}

void LackOfRoom::heard(raft::NodeId from, const Note& note) {
  if (const auto stuck = kStuckNote.read(note)) return answer(from, std::get<0>(*stuck));
  const auto spare = kSpareNote.read(note);
  if (!spare || from != core_.leader()) return;
  const auto [applied, held, bytes] = *spare;
  if (applied.value() != progress_ || !std::exchange(awaits_answer_, false)) return;
  state_.is_spared.store(true);
  consider(held, bytes);
}

// While checkpoints are refused, entries only change the memory, so not even removals make room.
// The node must refuse writes too, so that the leader does not count on it for another member.
uint64_t LackOfRoom::progress() const {
  const bool only_in_memory = state_.checkpoint_refused.load() && state_.refuses_writes();
  return (only_in_memory ? state_.checkpoint_index : state_.applied_index).load();
}

bool LackOfRoom::is_stuck() const {
  return progress() == progress_ && !state_.snapshot_arrives.load() &&
         (state_.refuses_writes() || state_.snapshot_lacks_room.load()) &&
         core_.role() == raft::Role::kFollower && core_.leader() != raft::kNoNode;
}

void LackOfRoom::tick() {
  if (!is_stuck() || next_question_tick_ == 0) {
    const uint64_t applied = progress();
    if (std::exchange(progress_, applied) != applied) state_.snapshot_lacks_room.store(false);
    next_question_tick_ = ticks_.after(kStuckAfter);
    awaits_answer_ = false;
    good_answers_ = 0;
  }
  if (ticks_.now() < next_question_tick_ || state_.store_spared_to.load() != 0) return;
  next_question_tick_ = ticks_.after(kAskForSpareEvery);
  if (std::exchange(awaits_answer_, true)) good_answers_ = 0;
  peers_.tell(core_.leader(), kStuckNote(raft::Index(progress_)));
}

void LackOfRoom::answer(raft::NodeId member, raft::Index applied) {
  const uint64_t file_bytes = state_.store_file_bytes.load();
  if (core_.role() != raft::Role::kLeader || divergence_.has_wrong_state() || file_bytes == 0) {
    return;
  }
  const raft::Index held = held_by_majority(
      core_.status(), [&](raft::NodeId voter) { return voter != member && disks_.is_fit(voter); });
  if (held <= applied) return;
  const uint64_t bytes = file_bytes + state_.store_dirty_bytes.load();
  peers_.tell(member, kSpareNote(applied, held, bytes));
}

void LackOfRoom::consider(raft::Index held, uint64_t leader_bytes) {
  const uint64_t own_bytes = state_.store_file_bytes.load() + state_.wal_bytes.load();
  const uint64_t free = state_.disk_free_bytes.load();
  const uint64_t free_afterwards = free + own_bytes + state_.reserve_bytes.load();
  const uint64_t needed =
      peer::room_for_snapshot(std::min(leader_bytes, free_afterwards)) + kRebuildSlackBytes;
  // Otherwise a quota is used up, or the disk is failing.
  const bool is_short = free < needed + 2 * state_.store_dirty_bytes.load();
  // A small store is not what fills the disk.
  const bool is_in_the_way = is_short && own_bytes >= kRebuildSlackBytes;
  // A snapshot also gets this node past a write that it cannot hold.
  const bool helps = needed <= free_afterwards && (is_in_the_way || state_.lacks_headroom.load());
  good_answers_ = helps && is_stuck() && core_.status().last.index <= held ? good_answers_ + 1 : 0;
  if (good_answers_ < kGoodAnswersMin) return;
  log_warning(
      "this node's data take {} MiB, and leave no room to catch up with the leader, whose store "
      "takes {} MiB. A majority without this node has all its data, so it gives up its store",
      own_bytes >> 20, leader_bytes >> 20);
  state_.store_spared_to.store(held.value());
  peers_.diverged(std::string(kLacksRoom));
}

}  // namespace kvorum::replica

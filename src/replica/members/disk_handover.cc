#include "replica/members/disk_handover.h"

#include <algorithm>

#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::replica {
namespace {

constexpr NoteType<std::string> kDiskNote{"disk"};
constexpr NoteType<uint32_t> kSyncsNote{"disk-sync"};
constexpr const char* kFree = "free";
constexpr const char* kMarginal = "marginal";
constexpr const char* kFull = "full";
constexpr const char* kRefuses = "refuses";
// A note may be lost, so it is repeated, and stays valid a little longer than that.
constexpr std::chrono::seconds kTellRoomEvery{1};
constexpr std::chrono::seconds kBelievedFor{3};
constexpr std::chrono::seconds kTryEvery{1};
// Equal disks at their margin are low in turn, each until its next checkpoint.
constexpr std::chrono::seconds kLowPassesWithin{10};
// Longer than an election takes, unless the voters wait for their disks.
constexpr std::chrono::seconds kLeaderlessFor{5};

// A disk is slow if its syncs take this many times as long, and this much more, in so many periods.
constexpr int kSlowFactor = 4;
constexpr std::chrono::milliseconds kSlowMargin{20};
constexpr int kSlowPeriods = 10;
constexpr std::chrono::seconds kSyncPeriod{1};
// If leading is what makes a disk slow, the leadership must not go round and round.
constexpr std::chrono::minutes kCountsAsSlowFor{10};

}  // namespace

void DiskHandover::heard(raft::NodeId from, const Note& note, Monotonic now) {
  if (const auto syncs = kSyncsNote.read(note); syncs && good_.contains(from))
    good_[from].sync_time = std::chrono::microseconds(std::get<0>(*syncs));
  const auto disk = kDiskNote.read(note);
  if (!disk) return;
  const auto& [room] = *disk;
  if (room == kRefuses && from == core_.leader()) leader_refuses_until_ = now + kBelievedFor;
  if (room != kFree && room != kMarginal) return void(good_.erase(from));
  good_[from].reported_at = now;
  good_[from].is_marginal = room == kMarginal;
}

void DiskHandover::advance(Monotonic now) {
  judge_additions(now);
  if (!state_.refuses_writes()) had_room_at_ = now;
  const bool measured = measure(now);
  std::erase_if(good_,
                [now](const auto& disk) { return now - disk.second.reported_at > kBelievedFor; });
  if (core_.role() != raft::Role::kLeader) {
    slow_periods_ = 0;
    if (core_.leader() != raft::kNoNode) tell_leader(now);
  } else if (state_.refuses_writes()) {
    hand_over(now, "the disk of this leader is full", false);
    if (core_.transfer_target() == raft::kNoNode) tell_followers(now);
  } else if (state_.scrub.damaged.load()) {
    hand_over(now, "the store of this leader is damaged", false);
  } else if (measured && options_.disk_stall.count() > 0) {
    judge_speed(now);
  }
}

void DiskHandover::judge_additions(Monotonic now) {
  if (core_.leader() != raft::kNoNode || leader_seen_at_.count() == 0) leader_seen_at_ = now;
  additions_stop_ = core_.role() == raft::Role::kLeader || !state_.has_peers.load() ||
                    now < leader_refuses_until_ || now - leader_seen_at_ >= kLeaderlessFor;
}

void DiskHandover::tell_followers(Monotonic now) {
  if (now - told_at_ < kTellRoomEvery) return;
  told_ = core_.leader();
  told_at_ = now;
  for (const raft::NodeId member : raft::others(core_.configuration(), core_.leader())) {
    peers_.tell(member, kDiskNote(kRefuses));
  }
}

bool DiskHandover::is_unfit() const {
  return state_.refuses_writes() || state_.scrub.damaged.load() || state_.rebuild_from.load() != 0;
}

bool DiskHandover::measure(Monotonic now) {
  const uint64_t syncs = state_.wal_syncs.load();
  if (now - measured_at_ < kSyncPeriod || syncs == syncs_) return false;
  const uint64_t sync_ns = state_.sync_times.sum_ns();
  sync_time_ = Monotonic((sync_ns - sync_ns_) / (syncs - syncs_));
  measured_at_ = now;
  syncs_ = syncs;
  sync_ns_ = sync_ns;
  return true;
}

void DiskHandover::tell_leader(Monotonic now) {
  const bool unfit = is_unfit();
  const bool news = core_.leader() != told_ || unfit != told_unfit_;
  if (!news && now - told_at_ < kTellRoomEvery) return;
  told_ = core_.leader();
  told_unfit_ = unfit;
  told_at_ = now;
  const char* room = state_.disk_marginal.load() ? kMarginal : kFree;
  peers_.tell(told_, kDiskNote(unfit ? kFull : room));
  if (!sync_time_) return;
  const bool slow = now < counts_as_slow_until_ || core_.disk_stalls();
  const auto time = slow ? UINT32_MAX : *sync_time_ / std::chrono::microseconds(1);
  peers_.tell(told_, kSyncsNote(static_cast<uint32_t>(time)));
}

bool DiskHandover::is_much_faster(raft::NodeId member) const {
  const auto disk = good_.find(member);
  if (disk == good_.end()) return false;
  const std::optional<Monotonic> theirs = disk->second.sync_time;
  return theirs && sync_time_ > kSlowFactor * *theirs + kSlowMargin;
}

// Commits only become faster if a majority is.
void DiskHandover::judge_speed(Monotonic now) {
  const std::vector<raft::NodeId>& voters = core_.configuration().voters;
  const auto faster =
      std::ranges::count_if(voters, [this](raft::NodeId id) { return is_much_faster(id); });
  slow_periods_ = faster * 2 > std::ssize(voters) ? slow_periods_ + 1 : 0;
  if (slow_periods_ < kSlowPeriods || slow_periods_ * kSyncPeriod < options_.disk_stall) return;
  const std::string reason =
      fmt::format("the disk of this leader takes {} ms for a sync, much longer than the others'",
                  sync_time_.value_or(Monotonic(0)) / std::chrono::milliseconds(1));
  if (!hand_over(now, reason, true)) return;
  slow_periods_ = 0;
  counts_as_slow_until_ = now + kCountsAsSlowFor;
}

// Hands over to the voter with the longest log. Members that say nothing, or run an older version,
// are left out, because their disks may be just as bad.
bool DiskHandover::hand_over(Monotonic now, const std::string& reason, bool to_faster) {
  if (good_.empty() || now - tried_at_ < kTryEvery) return false;
  const raft::CoreStatus status = core_.status();
  const bool may_pass =
      state_.disk_low.load() && !state_.log_blocked.load() && now - had_room_at_ < kLowPassesWithin;
  const raft::PeerStatus* best = nullptr;
  for (const raft::PeerStatus& peer : status.progress) {
    if (!good_.contains(peer.id) || !peer.recently_active) continue;
    if (!raft::contains(status.configuration.voters, peer.id)) continue;
    // Writes wait during a handover, and this voter would not catch up in time.
    if (peer.match.next() < status.first) continue;
    if (may_pass && good_.at(peer.id).is_marginal) continue;
    if (to_faster && !is_much_faster(peer.id)) continue;
    if (best == nullptr || peer.match > best->match) best = &peer;
  }
  if (best == nullptr) return false;
  tried_at_ = now;
  if (!core_.transfer_leadership(best->id)) return false;
  log_warning("{}: handing over to node {}", reason, best->id);
  return true;
}

}  // namespace kvorum::replica

#include "replica/members/disk_handover.h"

#include <chrono>

#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

constexpr std::string_view kAboutDisk = "disk";
constexpr std::string_view kFree = "free";
constexpr std::string_view kFull = "full";

// A note may be lost, so it is repeated, and stays valid a little longer than that.
constexpr std::chrono::seconds kTellRoomEvery{1};
constexpr std::chrono::seconds kBelievedFor{3};
constexpr std::chrono::seconds kTryEvery{1};

}  // namespace

bool DiskHandover::heard(raft::NodeId from, const std::vector<std::string>& note, Monotonic now) {
  if (note.size() != 2 || note[0] != kAboutDisk) return false;
  if (note[1] == kFree) {
    had_room_[from] = now;
  } else {
    had_room_.erase(from);
  }
  return true;
}

void DiskHandover::advance(Monotonic now) {
  if (core_.role() == raft::Role::kLeader) {
    if (state_.refuses_writes()) hand_over(now);
  } else if (core_.leader() != raft::kNoNode) {
    tell_leader(now);
  }
}

void DiskHandover::tell_leader(Monotonic now) {
  const bool full = state_.refuses_writes();
  const bool news = core_.leader() != told_ || full != told_full_;
  if (!news && now - told_at_ < kTellRoomEvery) return;
  told_ = core_.leader();
  told_full_ = full;
  told_at_ = now;
  tell_(told_, {0, {std::string(kAboutDisk), std::string(full ? kFull : kFree)}});
}

// Hands over to the voter with the longest log. Members that say nothing, or run an older version,
// are left out, because their disks may be just as full.
void DiskHandover::hand_over(Monotonic now) {
  if (had_room_.empty() || now - tried_at_ < kTryEvery) return;
  std::erase_if(had_room_, [now](const auto& said) { return now - said.second > kBelievedFor; });
  const raft::CoreStatus status = core_.status();
  const raft::PeerStatus* best = nullptr;
  for (const raft::PeerStatus& peer : status.progress) {
    if (!had_room_.contains(peer.id) || !peer.recently_active) continue;
    if (!raft::contains(status.configuration.voters, peer.id)) continue;
    if (best == nullptr || peer.match > best->match) best = &peer;
  }
  if (best == nullptr) return;
  tried_at_ = now;
  if (core_.transfer_leadership(best->id)) {
    log_warning("the disk of this leader is full: handing over to node {}", best->id);
  }
}

}  // namespace kvorum::replica

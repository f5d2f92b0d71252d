#include "node/peers/snapshot_turns.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace kvorum::server {

namespace {

// A member that waits for a snapshot asks at least this often.
constexpr std::chrono::seconds kAsksWithin{2};
constexpr Monotonic kSnapshotPauseMin = std::chrono::milliseconds(250);
constexpr Monotonic kSnapshotPauseMax = std::chrono::seconds(16);

}  // namespace

std::optional<peer::SnapshotSender::MayGoOn> SnapshotTurns::begin(bool for_replica) {
  if (for_replica && others_wait()) return std::nullopt;
  if (sending_.exchange(true)) {
    if (!for_replica) others_wait_until_ns_.store((clock_.monotonic() + kAsksWithin).count());
    return std::nullopt;
  }
  return [this, for_replica, used = state_.disk_used_bytes.load()] {
    return may_go_on(for_replica, used);
  };
}

bool SnapshotTurns::is_due(raft::NodeId member) const {
  const std::shared_ptr<const Pauses> pauses = pauses_.load();
  const auto pause = pauses->find(member);
  return pause == pauses->end() || clock_.monotonic() >= pause->second.until;
}

void SnapshotTurns::failed(raft::NodeId member) {
  const Monotonic now = clock_.monotonic();
  Pauses pauses = *pauses_.load();
  std::erase_if(pauses, [&](const auto& each) {
    return each.first != member && now > each.second.until + kSnapshotPauseMax;
  });
  Pause& pause = pauses[member];
  pause.length = std::clamp(2 * pause.length, kSnapshotPauseMin, kSnapshotPauseMax);
  pause.until = now + pause.length;
  pauses_.store(std::make_shared<const Pauses>(std::move(pauses)));
}

void SnapshotTurns::forget_failures(raft::NodeId member) {
  Pauses pauses = *pauses_.load();
  if (pauses.erase(member) > 0) pauses_.store(std::make_shared<const Pauses>(std::move(pauses)));
}

Status SnapshotTurns::may_go_on(bool for_replica, uint64_t used_bytes_before) const {
  if (for_replica && others_wait()) return fail("a member that may vote needs one first");
  if (for_replica ? state_.outgrows_disk(used_bytes_before)
                  : state_.exhausts_disk(used_bytes_before)) {
    return fail("it takes so long that its checkpoint could fill this node's disk");
  }
  return ok();
}

}  // namespace kvorum::server

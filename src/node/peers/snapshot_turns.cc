#include "node/peers/snapshot_turns.h"

#include <chrono>

namespace kvorum::server {

namespace {

// A member that waits for a snapshot asks at least this often.
constexpr std::chrono::seconds kAsksWithin{2};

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

Status SnapshotTurns::may_go_on(bool for_replica, uint64_t used_bytes_before) const {
  if (for_replica && others_wait()) return fail("a member that may vote needs one first");
  if (for_replica ? state_.outgrows_disk(used_bytes_before)
                  : state_.exhausts_disk(used_bytes_before)) {
    return fail("it takes so long that its checkpoint could fill this node's disk");
  }
  return ok();
}

}  // namespace kvorum::server

// SnapshotTurns: only one snapshot is sent at a time, and its checkpoint stays on disk meanwhile.
// So it gives way to a disk that fills. One for a replica does so sooner, and also to other
// members. Each offer costs a checkpoint, so a member whose snapshots fail waits longer and longer
// for the next one. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "base/published.h"
#include "peer/snapshot_sender.h"
#include "replica/node_state.h"

namespace kvorum::server {

class SnapshotTurns {
 public:
  SnapshotTurns(const Clock& clock, const replica::NodeState& state)
      : clock_(clock), state_(state) {}

  // Returns nothing if the member has to ask again. Otherwise call end() after the transfer.
  std::optional<peer::SnapshotSender::MayGoOn> begin(bool for_replica);
  void end() { sending_.store(false); }

  // Whether the member has waited long enough since its last snapshot failed.
  bool is_due(raft::NodeId member) const;
  void failed(raft::NodeId member);
  // It has got a snapshot, or has a new link and so may have started again.
  void forget_failures(raft::NodeId member);

 private:
  struct Pause {
    Monotonic length{0};
    Monotonic until{0};
  };
  using Pauses = std::map<raft::NodeId, Pause>;

  bool others_wait() const { return clock_.monotonic().count() < others_wait_until_ns_.load(); }
  Status may_go_on(bool for_replica, uint64_t used_bytes_before) const;

  const Clock& clock_;
  const replica::NodeState& state_;
  std::atomic<bool> sending_{false};
  std::atomic<int64_t> others_wait_until_ns_{0};
  // Of two changes at the same time, one may be lost. That only changes the length of a pause.
  Published<Pauses> pauses_{std::make_shared<const Pauses>()};
};

}  // namespace kvorum::server

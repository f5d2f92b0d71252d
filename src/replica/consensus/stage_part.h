// StagePart: what the parts of the raft stage have in common. A ReadingPart only looks at the core,
// and an ActingPart may also change it. Owned by the raft stage.
#pragma once

#include "base/clock.h"
#include "raft/core.h"
#include "replica/consensus/options.h"
#include "replica/consensus/ticks.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"
#include "replica/stage_messages.h"

namespace kvorum::replica {

struct StageContext {
  raft::Core& core;
  const RaftStageOptions& options;
  const Ticks& ticks;
  const Clock& clock;
  NodeState& state;
  ClientGateway& clients;
  PeerGateway& peers;
};

template <class Core>
class StagePart {
 protected:
  explicit StagePart(const StageContext& stage)
      : core_(stage.core),
        options_(stage.options),
        ticks_(stage.ticks),
        clock_(stage.clock),
        state_(stage.state),
        clients_(stage.clients),
        peers_(stage.peers) {}

  Core& core_;
  const RaftStageOptions& options_;
  const Ticks& ticks_;
  const Clock& clock_;
  NodeState& state_;
  ClientGateway& clients_;
  PeerGateway& peers_;
  const raft::NodeId self_ = core_.status().id;
};

using ReadingPart = StagePart<const raft::Core>;
using ActingPart = StagePart<raft::Core>;

}  // namespace kvorum::replica

// FeatureLevels: the feature level that each member supports, as far as this node knows. It asks
// the members repeatedly, because a member may run another version after it has reconnected.
// Owned by Administration.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/feature_level.h"
#include "base/result.h"
#include "command/spec.h"
#include "raft/core.h"
#include "replica/node_state.h"
#include "replica/note.h"

namespace kvorum::replica {

// The error names both levels and says what to do. `whose` is for example "the cluster at
// host:port".
Status check_feature_level(FeatureLevel level, const std::string& whose);
// Why a node that supports `supported` can't join a cluster at `level`; empty when it can.
std::string too_old_to_join(raft::NodeId node, FeatureLevel supported, FeatureLevel level);

// Why the cluster's level does not allow the command yet; empty when it does.
std::string level_refusal(const command::CommandSpec& spec, command::Args args,
                          const NodeState& state);

class FeatureLevels {
 public:
  //   note = "level?" number level     what do you support? The cluster is at `level`
  //        | "level" number supported  the answer to the question with this number
  using Tell = std::function<void(raft::NodeId to, Note note)>;

  FeatureLevels(raft::NodeId self, Tell tell) : self_(self), tell_(std::move(tell)) {}

  // While the level is held, this node claims to support only the current level, or the floor.
  void hold(bool hold) { hold_ = hold; }
  // The member may run another version now.
  void linked(raft::NodeId member) { supported_.erase(member); }
  // Answers questions and records answers; ignores everything else.
  void hear(raft::NodeId from, const Note& note, const raft::Configuration& configuration);
  // Asks the members that are not known to support everything this node does.
  void ask(const raft::Configuration& configuration);

  // 0: unknown.
  FeatureLevel supported_by(raft::NodeId member, const raft::Configuration& configuration) const;
  // The level that the cluster should have: the one that all members support. A majority of the
  // voters is enough to reach the floor, so that a dead member cannot keep the cluster down.
  FeatureLevel target(const raft::Configuration& configuration) const;
  // The member that supports the lowest level; none if all support this program's level.
  raft::NodeId held_back_by(const raft::Configuration& configuration) const;

 private:
  const raft::NodeId self_;
  const Tell tell_;
  bool hold_ = false;
  bool too_old_ = false;  // this node is too old for its cluster, and has logged that
  uint64_t question_ = 0;
  struct Supported {
    uint64_t question = 0;  // the newest question to this member
    std::optional<FeatureLevel> level;
  };
  std::map<raft::NodeId, Supported> supported_;
};

}  // namespace kvorum::replica

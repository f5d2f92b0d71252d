// A surviving member begins a new cluster after a majority was lost permanently: alone, by
// `kvorum force-new-cluster`, or with others, at the end of a takeover.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "command/table.h"
#include "config/config.h"
#include "node/recovery/new_cluster.h"
#include "raft/types.h"

namespace kvorum::server {

// What the operator has to know before the member in the data folder of `config` continues alone.
struct SurvivorReport {
  raft::NodeId node;
  std::string cluster;
  raft::Index last;       // of its log
  raft::Index committed;  // as far as it knows
  std::vector<raft::Member> others;
  bool detached = false;
  std::string text() const;
};

// A successor replaces the member's cluster. A detached cluster is related to no other.
enum class Kinship : uint8_t { kSuccessor, kDetached };

// Changes nothing. Fails if a node runs on the folder, or if a successor would replace members that
// still respond.
Result<SurvivorReport> examine_survivor(const Config& config, Kinship kinship);

// Makes the member the only one of a new cluster, with everything in its log. If this is
// interrupted, no node starts on the folder until it is run again. Returns a message for the
// operator.
Result<std::string> force_new_cluster(const Config& config, const command::CommandTable& table,
                                      RevisionsUsed used, Kinship kinship);

// Call this before a node opens its folder. If that has a plan, it is carried out, from wherever an
// earlier attempt was interrupted.
Status finish_takeover(const Config& config);

}  // namespace kvorum::server

// Readiness: whether a node has taken its place in the cluster, so that the next member may be
// taken down. A pure function of what the node itself knows; /ready also requires that it is up to
// date.
//
// A vote counts once a configuration that is not joint has committed it. By then the other voters
// know the node well enough: a majority of the old voters has stored the joint configuration, and a
// lost predecessor was not among them. With the successor, they are a majority and one to spare.
#pragma once

#include <span>

#include "raft/types.h"

namespace kvorum::replica {

// `newest` and `committed` are the configurations of the node `self` (raft::CoreStatus).
// Learners are promoted in pairs, and no learner waits for a partner that is `absent`.
//
// A change that concerns other members never makes a voter unready. Otherwise one lost disk would
// take all nodes out of their load balancer.
bool has_taken_its_place(raft::NodeId self, const raft::Configuration& newest,
                         const raft::Configuration& committed,
                         std::span<const raft::NodeId> absent = {});

}  // namespace kvorum::replica

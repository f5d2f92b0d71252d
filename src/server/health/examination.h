// Collects the findings from which problems.h makes its diagnosis: the leader's report on the
// members, and what this node knows itself. Any thread that may run the raft stage.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "raft/core.h"
#include "replica/members/membership.h"
#include "server/health/problems.h"
#include "server/node_services.h"

namespace kvorum::server {

struct ExaminedMember {
  raft::Member member;
  std::string_view kind;
  bool leads = false;
  bool is_reached = false;  // by a link of this node
  MemberState state = MemberState::kUnknown;
  replica::MemberFacts facts;
};

struct Examination {
  std::vector<ExaminedMember> members;
  std::vector<Problem> problems;
};

// Asks the leader, and calls `done` on the raft stage within about half a second.
void examine_cluster(NodeServices& node, std::function<void(Examination)> done);

// Whether this node was recently up to date with a majority. Any thread.
bool is_current(const replica::NodeState& state, const Config& config, Monotonic now);

}  // namespace kvorum::server

// RAFT TAKEOVER: what the operator asks for, and the reply.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace kvorum::identity {

struct TakeoverRequest {
  bool confirmed = false;  // otherwise nothing is changed
  std::string plan = {};   // the id from a preview; if it is given, no other plan is carried out
  // Members that may be given up, although that needs an explicit request.
  std::vector<raft::NodeId> give_up = {};
  // Instead of a takeover: this cluster stops for the rival with this id.
  std::string yield_to = {};
};

// Names and values.
using TakeoverReport = std::vector<std::pair<std::string, std::string>>;

}  // namespace kvorum::identity

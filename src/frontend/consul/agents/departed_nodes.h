// DepartedNodes: finds the nodes whose machines have gone for good. The time counts from the first
// look that found a node idle, so a new leader waits again. No I/O; any thread.
#pragma once

#include <chrono>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "frontend/consul/registry/edit.h"

namespace kvorum::consul::agents {

// Consul waits as long for a failed agent.
inline constexpr std::chrono::hours kDeadAgentStays{72};
// A node that is named after a caller, and has neither instances nor checks.
inline constexpr std::chrono::hours kUnusedNameStays{1};

class DepartedNodes {
 public:
  // Each plan removes one node with its instances. The nodes with `kept_ids` always stay.
  std::vector<registry::Plan> look(const client::Registry& registry,
                                   const std::set<std::string, std::less<>>& kept_ids,
                                   Monotonic now);
  void forget() { idle_since_.clear(); }

 private:
  client::ByName<Monotonic> idle_since_;
};

}  // namespace kvorum::consul::agents

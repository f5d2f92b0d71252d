// Scripts: Lua scripts and functions that write whatever could differ between nodes, so that the
// comparison of the states checks it. Each call also records and publishes its number. Then some
// calls exceed a limit, and those must leave neither a record nor a message.
#pragma once

#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "state/work_limits.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// The executor refuses a script with this if others in its entry took too long.
inline constexpr std::string_view kCrowdedOut = "TRYAGAIN other scripts";

// Small, and different for each node.
command::WorkLimits work_limits_at(raft::NodeId node);

class Scripts {
 public:
  explicit Scripts(World& world) : world_(world) {}
  // A new random write, which the caller will send to `node`.
  Task draw(raft::NodeId node);
  // A node delivers a script's message to its subscribers.
  void published(raft::NodeId node, uint64_t incarnation, std::string_view message);
  void check_final_state(const Workload::Ask& ask) const;

 private:
  struct Call {
    command::WorkLimits limits;
    // What it does after its writes.
    uint64_t loops = 0;
    uint64_t bytes = 0;
    bool raises = false;

    Fate fate = Fate::kOpen;  // kRefused also if it was stopped or not found
    std::set<std::pair<raft::NodeId, uint64_t>> published_by = {};  // with the incarnation

    bool is_light() const { return loops == 0 && bytes == 0; }
    bool exceeds_limits() const {
      // A turn of the loop is one instruction. See CostModel::meter_steps.
      return loops / 2 > limits.script_steps_max || bytes > limits.script_bytes_max;
    }
  };

  Words change_catalog();
  Words draw_call(raft::NodeId node);
  Task transaction(raft::NodeId node);
  Fate fate_of(uint64_t number, std::string_view reply) const;
  void check_call(uint64_t number, bool recorded) const;

  World& world_;
  std::vector<Call> calls_;  // by number
};

}  // namespace kvorum::sim

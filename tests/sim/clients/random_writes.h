// RandomWrites: random commands on all types of data, in databases of their own. The comparison of
// the nodes' states checks them.
#pragma once

#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class RandomWrites final : public Workload {
 public:
  explicit RandomWrites(World& world) : world_(world) {}
  Task draw() override;
  void check_final_state(const Ask&) override {}

 private:
  World& world_;
};

}  // namespace kvorum::sim

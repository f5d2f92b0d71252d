// LoopTamper: where a mutation with `needs_loops` interferes with one client loop.
#pragma once

#include "base/waker.h"

namespace kvorum::server {
class ClientLoop;
}  // namespace kvorum::server

namespace kvorum::sim {

class Simulation;

struct LoopTamper final : Stage {
  LoopTamper(Simulation& run, server::ClientLoop& victim) : simulation(run), loop(victim) {}

  // Within a step, right behind each drain() of the loop, and so before the end of its turn.
  bool drain() override;

  Simulation& simulation;
  server::ClientLoop& loop;
};

}  // namespace kvorum::sim

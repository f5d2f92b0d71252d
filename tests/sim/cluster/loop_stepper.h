// LoopStepper: takes the place of the thread of an event loop. The loop takes a step a random
// moment after it is woken, or when one of its timers is due. No time passes within a step.
#pragma once

#include <optional>

#include "net/event_loop.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

class LoopStepper : public net::LoopDriver {
 public:
  LoopStepper(Simulation& simulation, Node& node);

  Monotonic now() const final;
  void wake() final;

 protected:
  virtual net::EventLoop& events() = 0;
  // At the beginning of a step.
  virtual void feed() = 0;
  // After it.
  virtual void pass_output() = 0;

  Simulation& simulation_;
  World& world_;
  Node& node_;

 private:
  void step();
  void set_alarm();

  std::optional<Monotonic> alarm_;
  bool woken_ = false;
};

}  // namespace kvorum::sim

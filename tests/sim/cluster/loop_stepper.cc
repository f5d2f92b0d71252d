#include "tests/sim/cluster/loop_stepper.h"

#include <utility>

#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr Time kStepDelayMax = kMillisecond / 5;
// During the faults, the thread of a loop sometimes loses its processor.
constexpr Time kLongStepDelayMax = 20 * kMillisecond;

}  // namespace

LoopStepper::LoopStepper(Simulation& simulation, Node& node)
    : simulation_(simulation), world_(simulation.world()), node_(node) {}

Monotonic LoopStepper::now() const {
  return node_.clock().monotonic();
}

void LoopStepper::wake() {
  if (std::exchange(woken_, true)) return;
  const bool slow = simulation_.faulty() && world_.one_in(100);
  node_.when_awake(1 + world_.random(slow ? kLongStepDelayMax : kStepDelayMax), [this] { step(); });
}

void LoopStepper::step() {
  woken_ = false;
  try {
    events().step([this] { feed(); });
  } catch (const ProcessDied& died) {
    world_.violated("a loop of n{} died: {}", node_.id(), died.message);
  }
  pass_output();
  set_alarm();
}

void LoopStepper::set_alarm() {
  const std::optional<Monotonic> due = events().next_step();
  if (!due || due == alarm_) return;
  if (*due <= now()) return wake();
  alarm_ = due;
  const auto left = std::chrono::ceil<std::chrono::microseconds>(*due - now());
  node_.when_awake(node_.clock().world_time(static_cast<Time>(left.count())), [this, due] {
    if (alarm_ != due) return;
    alarm_.reset();
    wake();
  });
}

}  // namespace kvorum::sim

// What a node does if its store is a working set.
#include "tests/sim/cluster/node.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

std::optional<WorkingOptions> Node::draw_working_options() {
  const std::optional<uint64_t> budget = simulation_.draw_budget();
  if (!budget) return std::nullopt;
  world_.trace("n{} has a working set of {} bytes", id_, *budget);
  return WorkingOptions{*budget, [this] { before_write_back_step(); },
                        &simulation_.working_counts(), [this] { free_turn(); }};
}

// Like the thread of the real store, but also at moments when no write-back is wanted.
void Node::schedule_write_back() {
  if (!store().has_working_set()) return;
  when_awake(1 + world_.random(40 * kMillisecond), [this] {
    maintains_store_ = true;
    try {
      store().maintain(world_.one_in(10));
    } catch (const PowerCut&) {
      crash_pending_ = true;
    }
    maintains_store_ = false;
    if (!crash_pending_) return schedule_write_back();
    if (!busy()) fall();
  });
}

// With a budget of 0 each row is a step, so steps are shorter and safer than in take_time().
void Node::before_write_back_step() {
  if (simulation_.faulty()) world_.let_pass(world_.random(world_.one_in(30) ? kMillisecond : 20));
  if (crash_pending_ || (simulation_.faulty() && world_.one_in(2000))) {
    world_.trace("n{} stops in the middle of a write-back", id_);
    throw PowerCut();
  }
}

}  // namespace kvorum::sim

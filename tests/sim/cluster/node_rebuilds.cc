// A simulated node whose state is spoiled, and then rebuilt.

#include "tests/sim/cluster/node.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

void Node::spoil_state() {
  world_.trace("n{}: its state is spoiled", id_);
  free_turn();
  store().spoil(world_.chance(50));
  spoiled_ = true;
}

bool Node::has_spoiled_state() {
  return spoiled_ && (!running() || store().spoiled());
}

void Node::diverged(std::string how) {
  if (!has_spoiled_state()) world_.violated("n{} is taken for wrong: {}", id_, how);
  begin_again(true);
}

void Node::rebuilt() {
  if (!spoiled_) world_.violated("n{} was rebuilt", id_);
  trouble_for(kSecond);
  begin_again(false);
}

// A node that is being rebuilt executes nothing, so it cannot tell which batches are new.
void Node::check_proposes_nothing(const peer::Message& message) const {
  const auto* envelope = std::get_if<raft::Envelope>(&message);
  if (envelope == nullptr) return;
  const auto* request = std::get_if<raft::AppendRequest>(&envelope->message);
  if (request == nullptr) return;
  for (const raft::EntryPtr& entry : request->entries) {
    if (entry->id.term != envelope->term || entry->kind != raft::EntryKind::kCommands) continue;
    if (command::identity_of(entry->data)) {
      world_.violated("n{}, which is being rebuilt, proposes a batch", id_);
    }
  }
}

// Waits until the current event has ended. The folder records why the node starts again.
void Node::begin_again(bool diverged) {
  world_.trace("n{} starts anew, {}", id_, diverged ? "to be rebuilt" : "as it was rebuilt");
  world_.after(1, [this, diverged, incarnation = incarnation_] {
    if (incarnation != incarnation_) return;
    diverged_ = diverged;
    crash_and_restart(world_.random(50 * kMillisecond));
  });
}

}  // namespace kvorum::sim

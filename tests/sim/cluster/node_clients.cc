// What the stages of a simulated node tell its clients and its client loops.
#include <utility>

#include "tests/sim/cache/cache_clients.h"
#include "tests/sim/clients/watchers.h"
#include "tests/sim/cluster/connections.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/etcd/clients.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

void Node::batch_done(uint32_t loop, replica::BatchOutcome outcome) {
  simulation_.judge().reached(raft::Index(state().applied_index.load()));
  if (loop == kConnectionsLoop) return connections().batch_done(std::move(outcome));
  loops()->gateway().batch_done(loop, std::move(outcome));
}

void Node::batch_executed(uint32_t loop, uint64_t batch,
                          const std::vector<command::ReachedRevision>& reached) {
  if (loop != kConnectionsLoop) loops()->gateway().batch_executed(loop, batch, reached);
}

void Node::events(std::shared_ptr<const replica::LiveEvents> events) {
  if (simulation_.mutation() == Mutation::kSwallowEvents && world_.one_in(50)) return;
  if (tells_all_) simulation_.judge().events(id_, seen_, events->events);
  if (CacheClients* clients = simulation_.cache_clients()) clients->events(id_, events->events);
  if (loops() != nullptr) loops()->gateway().events(events);
  if (stages_ != nullptr) watches().live(std::move(events));
}

void Node::events_skipped() {
  seen_ = {store().applied_state().revision, kUnknownChange};
  watches().missed();
  if (loops() != nullptr) loops()->gateway().events_skipped();
}

void Node::published(std::vector<command::ScriptMessage> messages) {
  for (const command::ScriptMessage& message : messages) {
    simulation_.writes().scripts().published(id_, incarnation_, message.text);
  }
  if (loops() != nullptr) loops()->gateway().published(std::move(messages));
}

void Node::read_granted(uint32_t loop, uint64_t context, bool granted, raft::Index index) {
  if (loop == kConnectionsLoop) return connections().read_granted(context, granted, index);
  loops()->gateway().read_granted(loop, context, granted, index);
}

void Node::applied_moved(raft::Index index) {
  if (has_spoiled_state()) {
    simulation_.judge().reached(index);
  } else {
    simulation_.judge().applied(id_, store().applied_state(), store().hash());
  }
  if (EtcdClients* clients = simulation_.etcd_clients()) clients->applied_moved(*this);
  connections().applied_moved();
  if (loops() != nullptr) loops()->gateway().applied_moved(index);
}

}  // namespace kvorum::sim

#include "tests/sim/cluster/network.h"

#include <algorithm>

#include "base/check.h"
#include "peer/codec.h"
#include "peer/frame_reader.h"
#include "replica/members/known_incarnations.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

using raft::NodeId;
using replica::RaftStage;

namespace {

// Encodes and decodes a message.
peer::Message recoded(const peer::Message& message) {
  const std::string frame = peer::encode(peer::Message(message));
  peer::FrameReader reader({64 << 20, 1 << 20});
  auto words = reader.next(frame);
  CHECK(words && *words && reader.frame_bytes() == frame.size(), "a frame can't be read");
  auto decoded = peer::decode(std::move((*words)->words));
  CHECK(decoded, "a message can't be decoded");
  CHECK(peer::encode(peer::Message(*decoded)) == frame, "a message is another one after decoding");
  return std::move(*decoded);
}

// For a mutation: replaces the sender's promise with the receiver's own.
peer::Message with_promise_of(const Node& receiver, peer::Message message) {
  auto* envelope = std::get_if<raft::Envelope>(&message);
  auto* reply = envelope == nullptr ? nullptr : std::get_if<raft::AppendReply>(&envelope->message);
  const raft::CoreOptions& core = receiver.options().core;
  if (reply != nullptr) reply->defends_ms = (core.election_timeout_ticks - 1) * core.tick_ms;
  return message;
}

}  // namespace

// Ends exactly once, whatever happens to both nodes.
struct Network::Transfer {
  NodeId from;
  uint64_t incarnation = 0;
  NodeId to;
  raft::EntryId last;
  std::string name;
  bool ended = false;
};

Network::Network(Simulation& simulation) : simulation_(simulation), world_(simulation.world()) {
  recover_from_faults();
}

void Network::recover_from_faults() {
  mend_all();
  loss_percent_ = double_percent_ = overtake_percent_ = 0;
  delay_max_ = 2 * kMillisecond;
  bulk_delay_max_ = 0;
}

void Network::mend_all() {
  cut_.clear();
  slow_.clear();
  // Broken connections are restored, and both ends are notified.
  for (Node* node : simulation_.running_nodes()) {
    for (Node* other : simulation_.running_nodes()) {
      if (node != other && world_.chance(30)) node->raft().post(RaftStage::Linked{other->id()});
    }
  }
}

void Network::connect(Node& node) {
  for (Node* other : simulation_.running_nodes()) {
    if (other == &node) continue;
    for (auto [from, to] : {std::pair(&node, other), std::pair(other, &node)}) {
      from->when_awake(delay(to->id()),
                       [from = from, id = to->id()] { from->raft().post(RaftStage::Linked{id}); });
    }
  }
}

void Network::mend(NodeId from, NodeId to) {
  cut_.erase({from, to});
}

void Network::disturb() {
  loss_percent_ = world_.chance(50) ? world_.random(30) : 0;
  double_percent_ = world_.chance(50) ? world_.random(20) : 0;
  overtake_percent_ = world_.chance(30) ? world_.random(40) : 0;
  delay_max_ = kMillisecond * (world_.chance(50) ? 1 + world_.random(60) : 2);
  bulk_delay_max_ = world_.chance(20) ? world_.random(kSecond) : 0;
  world_.trace("network: {} % lost, {} % doubled, {} ms, {} ms for what is large", loss_percent_,
               double_percent_, delay_max_ / kMillisecond, bulk_delay_max_ / kMillisecond);
}

bool Network::lost(NodeId from, NodeId to) {
  return cut_.contains({from, to}) || world_.chance(loss_percent_);
}

Time Network::delay(NodeId to) {
  auto slow = slow_.find(to);
  return 20 + world_.random(delay_max_) + (slow == slow_.end() ? 0 : slow->second);
}

void Network::send(Node& from, NodeId to, peer::Message message) {
  if (!simulation_.machines().dials(from.id(), to)) return;
  ++messages_;
  if (const auto* batch = std::get_if<peer::ForwardedBatch>(&message)) {
    const command::BatchIdentity identity = *command::identity_of(batch->data);
    world_.trace("n{} forwards {} of incarnation {} to n{}", from.id(), identity.sequence,
                 identity.incarnation, to);
  }
  if (simulation_.mutation() == Mutation::kResendAsNew) {
    if (auto* batch = std::get_if<peer::ForwardedBatch>(&message)) {
      if (!forwarded_.insert(batch->data).second) resend_as_new(to, *batch);
    }
  }
  if (simulation_.mutation() == Mutation::kRepeatIncarnations) {
    const auto* note = std::get_if<peer::Request>(&message);
    if (note != nullptr && replica::is_incarnation_note(note->words)) return;
  }
  peer::Route route = from.router(to).route(message);
  if (route.urgent) carry({from.id(), to, Connection::kQuick}, std::move(*route.urgent));
  if (route.message == Connection::kNone) return;
  carry({from.id(), to, route.message}, std::move(message));
}

void Network::carry(const Way& way, peer::Message message) {
  if (lost(way.from, way.to)) return;
  if (world_.one_in(16)) message = recoded(message);
  if (world_.chance(double_percent_)) {
    world_.after(delay(way.to), [this, way, message] { deliver(way.from, way.to, message); });
  }
  world_.at(arrival(way),
            [this, way, message = std::move(message)] { deliver(way.from, way.to, message); });
}

// Messages arrive in sending order, except those that are overtaken.
Time Network::arrival(const Way& way) {
  Time time = world_.now() + delay(way.to) + simulation_.sites().distance(way.from, way.to);
  if (way.connection == Connection::kBulk) time += world_.random(bulk_delay_max_);
  if (world_.chance(overtake_percent_)) return time;
  Time& last = last_arrivals_[way];
  return last = std::max(last + 1, time);
}

// A paused node finds the message in its mailbox when it wakes up.
void Network::deliver(NodeId from, NodeId to, const peer::Message& message) {
  Node* node = simulation_.find(to);
  if (node == nullptr || !node->running()) return;
  node->heard_from(from, message);
  if (node->loops() != nullptr && node->loops()->from_peer(from, message)) return;
  if (simulation_.mutation() == Mutation::kAssumeOwnTimeout) {
    return node->raft().post(RaftStage::FromPeer{from, with_promise_of(*node, message)});
  }
  node->raft().post(RaftStage::FromPeer{from, message});
}

void Network::resend_as_new(NodeId to, const peer::ForwardedBatch& batch) {
  std::string data = batch.data;
  command::take_identity(data);
  world_.after(delay(to), [this, to, data] {
    Node* node = simulation_.find(to);
    if (node == nullptr || !node->running()) return;
    node->raft().post(RaftStage::Act{[data](raft::Core& core) {
      if (core.role() == raft::Role::kLeader) static_cast<void>(core.propose(data, 0));
    }});
  });
}

void Network::send_snapshot(Node& from, NodeId to, raft::Index at_least) {
  from.checkpoint([this, &from, to, at_least](const Image& image) {
    if (image == nullptr) return from.raft().post(RaftStage::SnapshotSent{to, {}, false});
    if (state_of(image).applied.index < at_least) {
      // A member that is being rebuilt may have applied more than its leader.
      const Node* receiver = simulation_.find(to);
      if (receiver->being_rebuilt())
        return from.raft().post(RaftStage::SnapshotSent{to, {}, false});
      world_.violated("n{} has no checkpoint that reaches {}", from.id(), at_least);
    }
    // Send the correct state, because a wrong one that spreads could become the majority's.
    transfer(from, to, from.has_spoiled_state() ? healed(image) : image);
  });
}

void Network::transfer(Node& from, NodeId to, const Image& image) {
  const storage::AppliedState state = state_of(image);
  auto transfer = std::make_shared<Transfer>();
  transfer->from = from.id();
  transfer->incarnation = from.incarnation();
  transfer->to = to;
  transfer->last = state.applied;
  transfer->name = fmt::format("snapshot-{}-{}", from.id(), world_.random());
  snapshots_[transfer->name] = image;
  raft::SnapshotMeta meta{state.applied, state.stamp, *state.configuration};
  world_.trace("n{} sends n{} a snapshot up to {}", from.id(), to, meta.last.index);
  // A member that is being rebuilt goes through many steps before it is complete.
  const Node* receiver = simulation_.find(to);
  const bool slow = world_.chance(receiver->being_rebuilt() ? 70 : simulation_.faulty() ? 20 : 0);
  const Time arrival = world_.random(slow ? 500 * kMillisecond : 20 * kMillisecond);
  world_.after(arrival + kSecond, [this, transfer] { end(transfer, false); });
  world_.after(arrival, [this, transfer, meta] {
    if (transfer->ended || lost(transfer->from, transfer->to) ||
        !simulation_.machines().dials(transfer->from, transfer->to)) {
      return end(transfer, false);
    }
    Node* node = simulation_.find(transfer->to);
    if (node == nullptr || !node->running()) return end(transfer, false);
    auto done = [this, transfer](Status installed) {
      if (installed) ++installed_;
      world_.trace("n{} {} the snapshot: {}", transfer->to, installed ? "installed" : "refused",
                   installed ? "" : installed.error().message);
      const bool delivered = installed.has_value();
      world_.after(delay(transfer->from), [this, transfer, delivered] {
        end(transfer, delivered && !lost(transfer->to, transfer->from));
      });
    };
    node->raft().post(RaftStage::Install{{transfer->name, meta}, std::move(done)});
  });
}

void Network::end(const std::shared_ptr<Transfer>& transfer, bool delivered) {
  if (std::exchange(transfer->ended, true)) return;
  // The receiver may still be reading the snapshot.
  world_.after(5 * kSecond, [this, name = transfer->name] { snapshots_.erase(name); });
  Node* from = simulation_.find(transfer->from);
  if (from == nullptr || !from->running() || from->incarnation() != transfer->incarnation) return;
  from->raft().post(RaftStage::SnapshotSent{transfer->to, transfer->last, delivered});
}

}  // namespace kvorum::sim

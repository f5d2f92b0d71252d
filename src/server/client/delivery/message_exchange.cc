#include "server/client/delivery/message_exchange.h"

#include <algorithm>
#include <utility>

#include "server/channel/channel.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/loops.h"
#include "server/node_services.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

// Further packets are dropped, and sent again.
constexpr size_t kQueuedPacketBytesMax = 64 << 20;

}  // namespace

MessageExchange::MessageExchange(NodeServices& node, Loops& loops, Waker& waker,
                                 Subscribers& subscribers)
    : node_(node),
      loops_(loops),
      subscribers_(subscribers),
      mailbox_(kQueuedPacketBytesMax, waker),
      applied_index_(node.state.applied_index.load()),
      mesh_(node.identity.run) {}

// Any thread

bool MessageExchange::orders() const {
  return node_.state.has_peers.load(std::memory_order_relaxed);
}

void MessageExchange::post_bundle(std::string messages, std::shared_ptr<Publication> publication,
                                  bool ordered) {
  publication->missing.store(loops_.size() + (ordered ? 1 : 0));
  if (ordered) return mailbox_.post(OwnBundle{std::move(messages), std::move(publication)});
  post_delivery({{}, std::move(messages)}, std::move(publication));
}

void MessageExchange::post_flush(uint32_t loop, bool everyone, std::function<void()> done) {
  mailbox_.post(Flush{loop, everyone, std::move(done)});
}

void MessageExchange::post_topic(std::string topic, bool added) {
  mailbox_.post(Topic{std::move(topic), added});
}

void MessageExchange::post_packet(raft::NodeId from, std::string packet) {
  const size_t bytes = sizeof(Input) + packet.size();
  static_cast<void>(
      mailbox_.try_post(Packet{from, std::move(packet), node_.clock.monotonic()}, bytes));
}

void MessageExchange::post_in_order(uint32_t loop, std::function<void()> task) {
  loops_.post_to_each<Subscribers>([loop, run = std::move(task)](Subscribers& subscribers) {
    if (subscribers.loop_number() == loop)
      subscribers.run_in_order([run](Subscribers&) { run(); }, false);
  });
}

// In a cluster, an entry with a script is the first of its transaction, so all members give its
// messages the same number.
void MessageExchange::post_from_script(std::string messages) {
  Bundle bundle{{kLogSource, applied_index_.load() + 1},
                std::move(messages),
                node_.clock.monotonic(),
                node_.state.applied_index.load()};
  if (!(orders() && meshed_.load()) && script_messages_.load() == 0) {
    return post_delivery(std::move(bundle), nullptr);
  }
  script_messages_.fetch_add(1);
  mailbox_.post(std::move(bundle));
}

void MessageExchange::post_applied(raft::Index index) {
  applied_index_.store(index.value());
  if (awaits_applier_.load() && awaits_applier_.exchange(false)) mailbox_.post(Applied{});
}

void MessageExchange::post_delivery(Bundle bundle, std::shared_ptr<Publication> publication) {
  const bool is_own = publication != nullptr;
  Subscribers::Delivery delivery = [this,
                                    shared = std::make_shared<const Bundle>(std::move(bundle)),
                                    own = std::move(publication)](Subscribers& subscribers) {
    deliver(subscribers, *shared, own.get());
  };
  loops_.post_to_each<Subscribers>([run = std::move(delivery), is_own](Subscribers& subscribers) {
    subscribers.run_in_order(run, is_own);
  });
}

void MessageExchange::deliver(Subscribers& subscribers, const Bundle& bundle,
                              Publication* publication) {
  // A message of this node is not answered yet, so no subscription has come after it.
  const Monotonic published_by = publication != nullptr ? Monotonic::max() : bundle.published_by;
  size_t number = 0;
  for_each_message(bundle.messages, [&](const ChannelMessage& each) {
    const size_t receivers = subscribers.publish(each.channel, each.text, each.shard, published_by);
    if (publication != nullptr && receivers > 0) publication->receivers[number] += receivers;
    ++number;
  });
  if (publication != nullptr) count_down(*publication);
}

void MessageExchange::count_down(Publication& publication) {
  if (publication.missing.fetch_sub(1) == 1)
    loops_.post_to<LoopContext>(publication.loop,
                                [done = publication.done](LoopContext&) { done(); });
}

// Loop 0

bool MessageExchange::try_forward(const ChannelMessage& message, bool ordered) {
  if (forwarded_.size() >= kFullBundleBytes) finish_turn();
  if (!ordered) return true;
  const bool may_overtake_script =
      applied_index_.load() < node_.state.commit_index.load() || script_messages_.load() > 0;
  if (!clear_ || may_overtake_script || leads_term_ != node_.state.leads_term.load()) return false;
  append_message(forwarded_, message);
  return true;
}

void MessageExchange::finish_turn() {
  if (!forwarded_.empty()) step(false);
}

void MessageExchange::tick() {
  if (meshed_.load() || orders()) step(true);
}

bool MessageExchange::drain() {
  send_packets(false);
  if (mailbox_.empty()) return false;
  step(false);
  return true;
}

void MessageExchange::step(bool with_members) {
  // First, so that the inbox has the messages of these entries.
  const uint64_t applied_index = applied_index_.load();
  mailbox_.drain(inbox_);
  observe(applied_index);
  // A new member may have subscribers before any packet of it arrives.
  if (meshed_.load() && members_ != node_.peers.members()) update_members();
  if (!forwarded_.empty()) mesh_.forward(std::exchange(forwarded_, {}));
  if (with_members || (!meshed_.load() && orders())) update_members();
  for (Input& input : inbox_) std::visit([this](auto& each) { this->handle(each); }, input);
  const bool is_only_own = std::ranges::all_of(
      inbox_, [](const Input& input) { return std::holds_alternative<OwnBundle>(input); });
  inbox_.clear();
  send_packets(false);  // advance() would discard those of the previous step
  mesh_.advance(output_);
  clear_ = meshed_.load() && mesh_.is_clear();
  // Packets that nobody awaits leave with the next drain(). After finish_turn(), that is
  // behind the replies.
  if (!clear_ || !is_only_own) send_packets(true);
  carry_out();
  awaits_applier_.store(mesh_.holds());
  if (mesh_.holds() && applied_index_.load() != applied_index) mailbox_.post(Applied{});
}

void MessageExchange::observe(uint64_t applied_index) {
  const replica::NodeState& state = node_.state;
  leads_term_ = state.leads_term.load();
  const bool knows_leader = state.leader_id.load() != 0;
  mesh_.observe({.now = node_.clock.monotonic(),
                 .leads_term = leads_term_,
                 .commit_index = state.commit_index.load(),
                 .applied_index = applied_index,
                 .knows_leader = knows_leader,
                 .confirms = knows_leader && !state.refuses_writes() && orders()});
}

void MessageExchange::update_members() {
  std::vector<MessageMesh::Member> others;
  bool is_replica = false;
  members_ = node_.peers.members();
  for (const raft::Member& member : *members_) {
    if (member.id == node_.identity.node) {
      is_replica = member.replica;
    } else {
      others.push_back({member.id, member.replica, node_.peers.reaches(member.id)});
    }
  }
  mesh_.set_members(others, is_replica);
  meshed_.store(true);
}

void MessageExchange::handle(OwnBundle& bundle) {
  undelivered_.push_back(bundle.publication);
  unspread_.push_back(std::move(bundle.publication));
  mesh_.publish(std::move(bundle.messages));
}

void MessageExchange::handle(Packet& packet) {
  if (!mesh_.reaches(packet.from)) update_members();
  mesh_.receive(packet.from, packet.bytes, packet.arrived_at);
}

void MessageExchange::handle(Flush& flush) {
  update_members();
  mesh_.flush(flush.everyone);
  flushes_.push_back(std::move(flush));
}

void MessageExchange::send_packets(bool awaited) {
  for (auto& [to, packet] : output_.packets) {
    loops_.channel().send(to, {NoteKind::kMessages, std::move(packet)}, !awaited);
  }
  output_.packets.clear();
}

void MessageExchange::carry_out() {
  for (Bundle& bundle : output_.bundles) {
    const uint64_t source = bundle.id.source;
    std::shared_ptr<Publication> publication;
    if (source == node_.identity.run) {
      publication = std::move(undelivered_.front());
      undelivered_.pop_front();
    }
    if (loops_.size() == 1) {
      deliver(subscribers_, bundle, publication.get());
    } else {
      post_delivery(std::move(bundle), std::move(publication));
    }
    if (source == kLogSource) script_messages_.fetch_sub(1);
  }
  output_.bundles.clear();
  for (; output_.spread > 0; --output_.spread) {
    count_down(*unspread_.front());
    unspread_.pop_front();
  }
  for (; output_.flushed > 0; --output_.flushed) {
    post_in_order(flushes_.front().loop, std::move(flushes_.front().done));
    flushes_.pop_front();
  }
}

}  // namespace kvorum::server

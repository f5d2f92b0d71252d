#include "server/client/loop_group.h"

#include <algorithm>
#include <chrono>

#include "base/logger.h"
#include "server/channel/bundle.h"
#include "server/channel/channel.h"
#include "server/client/cluster/scatter_gather.h"
#include "server/client/delivery/message_exchange.h"

namespace kvorum::server {

namespace {

// Limits the notes that wait while loop 0 is stalled. Further ones are dropped, because they are
// only diagnostics.
constexpr size_t kNotesQueuedMax = 10'000;

// A planned stop waits at most so long for writes, and then for their replies to be read.
constexpr std::chrono::milliseconds kDrainMax{7000};
constexpr std::chrono::milliseconds kDrainSending{2000};

}  // namespace

LoopGroup::LoopGroup() = default;
LoopGroup::~LoopGroup() = default;

ClientLoop& LoopGroup::add(NodeServices& node, net::LoopDriver* driver) {
  const auto number = static_cast<uint32_t>(loops_.size());
  ClientLoop& loop =
      *loops_.emplace_back(std::make_unique<ClientLoop>(number, node, *this, driver));
  if (number > 0) return loop;
  node_ = &node;
  channel_ = std::make_unique<LoopChannel>(
      LoopChannel::Member{node.peers, node.clock, node.identity.node, node.identity.run},
      [this](raft::NodeId from, Note note) { heard(from, std::move(note)); });
  messages_ = std::make_unique<MessageExchange>(node, *this, loop.events().waker(),
                                                loop.part<Subscribers>());
  loop.events().host(*messages_);
  return loop;
}

void LoopGroup::start() {
  running_.store(true);
  for (auto& loop : loops_) loop->start();
}

bool LoopGroup::drain_connections(Monotonic now, std::chrono::milliseconds timeout) {
  if (!drain_until_) {
    // By then every write has a reply, if only an error.
    drain_until_ = now + std::min(timeout, kDrainMax) + kDrainSending;
    post_to_each<ConnectionDrain>(&ConnectionDrain::begin);
  }
  if (std::ranges::all_of(loops_, [](const std::unique_ptr<ClientLoop>& loop) {
        return loop->part<ConnectionDrain>().done();
      })) {
    return messages_are_out() || now >= *drain_until_;
  }
  if (now < *drain_until_) return false;
  log_warning("stopping although some clients have not received their replies");
  return true;
}

bool LoopGroup::messages_are_out() {
  if (!messages_->orders()) return true;
  if (!std::exchange(flushes_messages_, true)) {
    messages_->post_flush(0, true, [this] { messages_flushed_.store(true); });
  }
  return messages_flushed_.load();
}

void LoopGroup::stop() {
  for (auto& loop : loops_) loop->stop();
}

// Ids stay exact in a double, and above those of a node that began alone.
void LoopGroup::use_cluster_ids(uint64_t random) {
  constexpr uint64_t kFirst = uint64_t{1} << 40;
  constexpr uint64_t kRange = uint64_t{1} << 52;
  if (next_session_id_.load() < kFirst) next_session_id_.store(kFirst + random % kRange);
}

void LoopGroup::accept(net::Socket socket, const PortPolicy& port) {
  uint64_t id = next_session_id();
  loop_of(id).post(ClientLoop::Accepted{std::move(socket), id, nullptr, &port});
}

void LoopGroup::accept_relayed(net::Fd socket, const net::Endpoints& client,
                               const PortPolicy& port) {
  uint64_t id = next_session_id();
  loop_of(id).post(ClientLoop::Accepted{net::Socket(std::move(socket), nullptr), id,
                                        std::make_unique<const net::Endpoints>(client), &port});
}

void LoopGroup::batch_done(uint32_t loop, replica::BatchOutcome outcome) {
  loops_[loop]->post(std::move(outcome));
}

void LoopGroup::batch_executed(uint32_t loop, uint64_t batch,
                               const std::vector<command::ReachedRevision>& reached) {
  loops_[loop]->post_executed(batch, reached);
}

void LoopGroup::events(std::shared_ptr<const replica::LiveEvents> events) {
  for (auto& loop : loops_) loop->post_events(events);
}

void LoopGroup::read_granted(uint32_t loop, uint64_t context, bool granted, raft::Index index) {
  loops_[loop]->post(ClientLoop::ReadGranted{context, granted, index});
}

void LoopGroup::applied_moved(raft::Index index) {
  messages_->post_applied(index);
  for (auto& loop : loops_) loop->post_applied(index);
  if (on_applied_) on_applied_();
}

void LoopGroup::events_skipped() {
  for (auto& loop : loops_) loop->post(ClientLoop::EventsSkipped{});
}

void LoopGroup::published(std::vector<command::ScriptMessage> messages) {
  std::string bundle;
  for (command::ScriptMessage& each : messages) {
    // Each is freed as soon as it is copied.
    const command::ScriptMessage message = std::move(each);
    append_message(bundle, {message.channel, message.text, message.shard});
    if (bundle.size() >= kFullBundleBytes) messages_->post_from_script(std::exchange(bundle, {}));
  }
  if (!bundle.empty()) messages_->post_from_script(std::move(bundle));
}

void LoopGroup::from_peer(raft::NodeId from, peer::LoopMessage message) {
  if (running_.load() || message.kind == static_cast<uint8_t>(NoteKind::kQuestion))
    channel_->receive(from, std::move(message));
}

void LoopGroup::heard(raft::NodeId from, Note note) {
  if (note.kind == NoteKind::kMessages) return messages_->post_packet(from, std::move(note.body));
  if (note.kind == NoteKind::kReads) {
    return loops_[0]->post_task([news = std::move(note.body)](LoopServices& loop) {
      loop.node().state.key_uses.hear(news,
                                      loop.part<LocalReader>().now(loop.part<LoopContext>().now()));
    });
  }
  if (note.kind != NoteKind::kWaiters && note.kind != NoteKind::kRedirects) {
    return pass_query_note(*this, running_.load(), from, note);
  }
  const auto body = std::make_shared<const std::string>(std::move(note.body));
  for (uint32_t loop = 0; loop < size(); ++loop) {
    if (note.kind == NoteKind::kWaiters) {
      post_to<BlockedWrites>(loop, [body](BlockedWrites& writes) { writes.receive(*body); });
    } else {
      post_to<TrackingRedirects>(
          loop, [from, body](TrackingRedirects& each) { each.receive(from, *body); });
    }
  }
}

void LoopGroup::announce(std::string channel, std::string message) {
  post_to_each<Subscribers>([channel = std::move(channel), message = std::move(message)](
                                Subscribers& each) { each.announce(channel, message); });
}

void LoopGroup::slow(replica::SlowNote note) {
  if (notes_queued_.fetch_add(1) >= kNotesQueuedMax) {
    notes_queued_.fetch_sub(1);
    return;
  }
  loops_[0]->post_task([this, note = std::move(note)](LoopServices& loop) {
    notes_queued_.fetch_sub(1);
    loop.node().diagnostics.add(note, loop.part<LoopContext>().config());
  });
}

}  // namespace kvorum::server

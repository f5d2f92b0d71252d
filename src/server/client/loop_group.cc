#include "server/client/loop_group.h"

#include <algorithm>
#include <chrono>

#include "base/logger.h"
#include "server/client/cluster/surveys.h"
#include "server/client/messages/message_exchange.h"

namespace kvorum::server {

namespace {

// Limits the notes that wait while loop 0 is stalled. Further ones are dropped, because they are
// only diagnostics.
constexpr size_t kNotesQueuedMax = 10'000;

// A planned stop waits at most so long for writes, and then for their replies to be sent.
constexpr std::chrono::milliseconds kWindDownMax{7000};
constexpr std::chrono::milliseconds kWindDownSending{1000};

}  // namespace

LoopGroup::LoopGroup() = default;
LoopGroup::~LoopGroup() = default;

void LoopGroup::add(std::unique_ptr<ClientLoop> loop) {
  if (loops_.empty()) {
    messages_ = std::make_unique<MessageExchange>(loop->node(), *this, loop->events().waker(),
                                                  loop->subscribers());
    loop->events().host(*messages_);
  }
  loops_.push_back(std::move(loop));
}

void LoopGroup::start() {
  for (auto& loop : loops_) loop->start();
}

bool LoopGroup::wind_down(Monotonic now, std::chrono::milliseconds timeout) {
  if (!wind_down_until_) {
    // By then every write has a reply, if only an error.
    wind_down_until_ = now + std::min(timeout, kWindDownMax) + kWindDownSending;
    post_all([](ClientLoop& loop) { loop.wind_down().begin(); });
  }
  if (std::ranges::all_of(loops_, [](const auto& loop) { return loop->wind_down().done(); })) {
    return messages_are_out() || now >= *wind_down_until_;
  }
  if (now < *wind_down_until_) return false;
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

// The mailbox needs no limit, because every task belongs to a client that waits for a reply.
LoopGroup::Everywhere::Everywhere(const std::vector<std::unique_ptr<ClientLoop>>& loops)
    : loops_(loops), mailbox_(kUnboundedMailbox, waker_) {
  waker_.attach(*this);
}

bool LoopGroup::Everywhere::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (const ClientLoop::Task& task : inbox_) {
    for (const auto& loop : loops_) loop->post_task(task);
  }
  inbox_.clear();
  return true;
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
}

void LoopGroup::events_skipped() {
  for (auto& loop : loops_) loop->post(ClientLoop::EventsSkipped{});
}

void LoopGroup::published(std::string channel, std::string message, bool shard) {
  messages_->post_from_script({channel, message, shard});
}

void LoopGroup::published_by(raft::NodeId from, peer::PublishedMessage message) {
  if (message.channel != kFlushedChannel)
    return messages_->post_from_peer(from, std::move(message));
  post_all([text = std::move(message.message)](ClientLoop& loop) { note_flushed(loop, text); });
}

void LoopGroup::post_to_subscribers(std::function<void(Subscribers&)> task, bool after_input) {
  post_all([task = std::move(task), after_input](ClientLoop& loop) {
    loop.subscribers().run_in_order(task, after_input);
  });
}

void LoopGroup::post_in_order(uint32_t loop, std::function<void()> task) {
  post_all([loop, task = std::move(task)](ClientLoop& each) {
    if (each.number() == loop)
      each.subscribers().run_in_order([task](Subscribers&) { task(); }, false);
  });
}

void LoopGroup::post_to(uint32_t loop, std::function<void()> task) {
  loops_[loop]->post_task([task = std::move(task)](ClientLoop&) { task(); });
}

void LoopGroup::announce(std::string channel, std::string message) {
  post_all([channel = std::move(channel), message = std::move(message)](ClientLoop& loop) {
    loop.subscribers().announce(channel, message);
  });
}

void LoopGroup::slow(replica::SlowNote note) {
  if (notes_queued_.fetch_add(1) >= kNotesQueuedMax) {
    notes_queued_.fetch_sub(1);
    return;
  }
  loops_[0]->post_task([this, note = std::move(note)](ClientLoop& loop) {
    notes_queued_.fetch_sub(1);
    loop.node().diagnostics.add(note, loop.config());
  });
}

}  // namespace kvorum::server

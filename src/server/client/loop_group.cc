#include "server/client/loop_group.h"

#include <algorithm>
#include <chrono>

#include "base/logger.h"
#include "server/client/cluster/message_bundles.h"
#include "server/client/cluster/surveys.h"

namespace kvorum::server {

namespace {

// Limits the notes that wait while loop 0 is stalled. Further ones are dropped, because they are
// only diagnostics.
constexpr size_t kNotesQueuedMax = 10'000;

// A planned stop waits at most so long for writes, and then for their replies to be sent.
constexpr std::chrono::milliseconds kWindDownMax{7000};
constexpr std::chrono::milliseconds kWindDownSending{1000};

}  // namespace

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
    return true;
  }
  if (now < *wind_down_until_) return false;
  log_warning("stopping although some clients have not received their replies");
  return true;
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
  for (auto& loop : loops_) loop->post_applied(index);
}

void LoopGroup::events_skipped() {
  for (auto& loop : loops_) loop->post(ClientLoop::EventsSkipped{});
}

void LoopGroup::published(std::string channel, std::string message, bool shard) {
  post_all([channel = std::move(channel), message = std::move(message), shard](ClientLoop& loop) {
    if (channel == kBundleChannel) return deliver_bundle(loop.subscribers(), message);
    if (channel == kFlushedChannel) return note_flushed(loop, message);
    loop.subscribers().publish(channel, message, shard);
  });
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

// LoopGroup: the client loops of a node, for stages and commands that concern all of them.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "net/fd.h"
#include "peer/messages.h"
#include "replica/stage_messages.h"
#include "server/channel/note.h"
#include "server/client/client_loop.h"
#include "server/client/loops.h"

namespace kvorum::server {

class LoopGroup final : public Loops {
 public:
  LoopGroup();
  ~LoopGroup() override;

  // Loops are added after construction, because the stages that they post to need the LoopGroup
  // first.
  ClientLoop& add(NodeServices& node, net::LoopDriver* driver = nullptr);
  void start();
  // A planned stop: call this regularly, on one thread, until it returns true, and then stop().
  // True once the commands that had begun are answered (ConnectionDrain) and the other members have
  // their messages, or that has taken too long.
  bool drain_connections(Monotonic now, std::chrono::milliseconds timeout);
  void stop();

  ClientLoop& loop(size_t number) { return *loops_[number]; }

  ClientLoop& loop_of(uint64_t session_id) { return *loops_[number_of(session_id)]; }

  uint64_t next_session_id() { return next_session_id_.fetch_add(1, std::memory_order_relaxed); }
  // Continues at a random id, so that a CLIENT ID names one connection in the whole cluster. Only
  // the first call has an effect.
  void use_cluster_ids(uint64_t random);
  // Passes a new connection to the next loop. Any thread. Connections are numbered (CLIENT ID) in
  // the order of these calls.
  void accept(net::Socket socket, const PortPolicy& port);
  // The same for a socket that carries the commands of an HTTP client, or of the DNS port.
  void accept_relayed(net::Fd socket, const net::Endpoints& client, const PortPolicy& port);

  LoopChannel& channel() override { return *channel_; }
  MessageExchange& messages() override { return *messages_; }
  // Any thread, also before start().
  void from_peer(raft::NodeId from, peer::LoopMessage message);
  // Sends a message to the subscribers with PortPolicy::hears_announcements. Any thread.
  void announce(std::string channel, std::string message);

  // Before any stage runs. `observer` is called on the applier's thread with each applied_moved().
  void on_applied(std::function<void()> observer) { on_applied_ = std::move(observer); }

  void batch_done(uint32_t loop, replica::BatchOutcome outcome) override;
  void batch_executed(uint32_t loop, uint64_t batch,
                      const std::vector<command::ReachedRevision>& reached) override;
  void events(std::shared_ptr<const replica::LiveEvents> events) override;
  void read_granted(uint32_t loop, uint64_t context, bool granted, raft::Index index) override;
  void applied_moved(raft::Index index) override;
  void events_skipped() override;
  void published(std::vector<command::ScriptMessage> messages) override;
  void slow(replica::SlowNote note) override;

 private:
  void heard(raft::NodeId from, Note note);
  bool messages_are_out();

  NodeServices* node_ = nullptr;
  std::unique_ptr<LoopChannel> channel_;
  std::unique_ptr<MessageExchange> messages_;
  std::vector<std::unique_ptr<ClientLoop>> loops_;
  std::function<void()> on_applied_;
  std::optional<Monotonic> drain_until_;
  bool flushes_messages_ = false;
  std::atomic<bool> messages_flushed_{false};
  std::atomic<bool> running_{false};
  std::atomic<uint64_t> next_session_id_{1};
  std::atomic<size_t> notes_queued_{0};
};

}  // namespace kvorum::server

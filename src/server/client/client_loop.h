// ClientLoop: one thread of clients. It owns its sockets and everything that serves them; other
// threads only post messages to it. In each turn it reads the sockets that are ready, runs what can
// run, sends the writes of all clients as one batch, and flushes each connection once.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "net/connection.h"
#include "net/fd.h"
#include "net/timer.h"
#include "replica/stage_messages.h"
#include "server/client/connection_drain.h"
#include "server/client/delivery/change_delivery.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/delivery/left_messages.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/dispatch/long_reads.h"
#include "server/client/introspection/monitors.h"
#include "server/client/loop_services.h"
#include "server/client/loops.h"
#include "server/client/memory_share.h"
#include "server/client/migration/migrations.h"
#include "server/client/scheduler/read_points.h"
#include "server/client/users/users.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/client/waiting/stream_reads.h"
#include "server/command_limits.h"
#include "server/node_services.h"
#include "server/reads/read_rules.h"
#include "server/session/input_pacing.h"
#include "server/session/loop_context.h"
#include "server/session/output_limits.h"

namespace kvorum::server {

class ClusterShare;
class RequestProcessor;

class ClientLoop final : public Stage,
                         public LoopServices,
                         private LoopMailbox,
                         private ReadPoints::Host {
 public:
  // With a driver, the loop is stepped and starts no thread.
  ClientLoop(uint32_t number, NodeServices& node, Loops& loops, net::LoopDriver* driver = nullptr);
  ~ClientLoop() override;

  void start();
  // Sends the remaining output, closes every connection and joins the thread.
  void stop();

  // Messages, from any thread.
  using Events = std::shared_ptr<const replica::LiveEvents>;
  struct Accepted {
    net::Socket socket;
    uint64_t session_id = 0;
    std::unique_ptr<const net::Endpoints> relayed = {};  // the HTTP client behind the socket
    const PortPolicy* port = &kDataPort;
  };
  struct ReadGranted {
    uint64_t context = 0;
    bool granted = false;
    raft::Index index;
  };
  struct Reply {
    RequestId request;
    std::string reply;
  };
  // There were changes without events.
  struct EventsSkipped {};
  struct Applied {
    raft::Index index;
  };
  struct Executed {
    uint64_t batch = 0;
    std::vector<command::ReachedRevision> reached;
  };
  using Message = std::variant<replica::BatchOutcome, Events, ReadGranted, Applied, Reply,
                               std::function<void()>, Accepted, EventsSkipped, Executed,
                               std::unique_ptr<LongRead>>;
  void post(Message message) { mailbox_.post(std::move(message)); }
  // These post only what somebody on this loop needs.
  void post_events(Events events);
  void post_executed(uint64_t batch, const std::vector<command::ReachedRevision>& reached);
  void post_applied(raft::Index index);

  net::EventLoop& events() { return context_.events; }

  // For the loop's thread only, from here on.
  Monotonic now() const override { return context_.now(); }
  const Config& config() const { return context_.config(); }
  SessionTable& sessions() { return context_.sessions; }
  // A session of the host program. It does not count towards server.max_clients.
  Session& add_embedded(std::shared_ptr<net::LocalPeer> peer, uint64_t session_id);
  // A session of the data port without a socket, for the simulation.
  Session& add_local(std::shared_ptr<net::LocalPeer> peer, uint64_t session_id);
  LoopStats collect_stats() override;
  void reset_stats() override;
  void reset(Session& session) override;

  bool drain() override;

 private:
  class Client;

  void post_call(std::function<void()> call) override { post(std::move(call)); }
  void post_reply(RequestId request, std::string reply) override {
    post(Reply{request, std::move(reply)});
  }
  void post_read(std::unique_ptr<LongRead> read) override { post(std::move(read)); }
  void resume(Session& session) override { session.resume(now()); }
  void listen(std::string_view key, bool awaited) override { subscribers_.need_key(key, awaited); }
  void ask(uint64_t context, bool lease) override;
  Session* find(SessionReference session) override { return sessions().find(session); }
  Monotonic request_time() const override { return context_.request_time(); }
  Monotonic request_timeout() const override { return context_.request_timeout(); }

  void handle(replica::BatchOutcome& outcome);
  void handle(Events& events);
  void handle(ReadGranted& message);
  void handle(Applied& message);
  void handle(Reply& message);
  static void handle(std::function<void()>& call) { call(); }
  void handle(Accepted& message);
  void handle(EventsSkipped& message);
  void handle(Executed& message);
  void handle(std::unique_ptr<LongRead>& read);

  Session& add_session(std::unique_ptr<Client> client, net::Connection& connection,
                       uint64_t session_id, const PortPolicy& port);
  bool on_input_end(Session& session);
  void on_drained(Session& session);
  void on_closed(Session& session);

  void finish_turn();
  void report_activity();
  void housekeeping();
  void tick(Session& session);
  void notice_foreign_ids();
  void measure_rate();

  // In this order because later parts use earlier ones. Some also refer to later ones.
  LoopContext context_;
  Mailbox<Message> mailbox_;
  std::vector<Message> inbox_;
  OutputLimits output_limits_;
  InputPacing pacing_;
  MemoryShare memory_;
  Monitors monitors_;
  Scheduler scheduler_;
  ReadPoints read_points_;
  LocalReader reader_;
  WriteBatcher writes_;
  ChangeDelivery changes_;
  Subscribers subscribers_;
  ClientTracking tracking_;
  std::unique_ptr<ClusterShare> cluster_;
  Users users_;
  StreamReads streams_;
  BlockedWrites blocked_writes_;
  Migrations migrations_;
  ConnectionDrain connection_drain_;
  LeftMessages left_messages_;
  std::unique_ptr<RequestProcessor> processor_;
  net::Timer housekeeping_;
  net::Timer deadline_timer_;
  Monotonic timer_set_for_ = kNoDeadline;
  std::thread thread_;

  // Events in the mailbox. Those beyond the limit are dropped and read from the history later.
  std::atomic<size_t> queued_events_{0};
  std::atomic<size_t> queued_events_max_;
  std::atomic<size_t> queued_event_bytes_{0};
  const size_t queued_event_bytes_max_;
  std::atomic<bool> events_dropped_{false};

  // What the connections had moved when the counters were last reset.
  uint64_t input_bytes_before_ = 0;
  uint64_t output_bytes_before_ = 0;
  // When commands_per_second was last measured, and how many commands there were then.
  Monotonic rate_since_{0};
  uint64_t rate_commands_ = 0;
  uint64_t reported_commands_ = 0;
};

}  // namespace kvorum::server

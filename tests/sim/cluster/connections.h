// Connections: clients of one incarnation of a node that look at its store directly, so that reads
// can be checked against the log, and writes can claim any user. They share read rules, read points
// and write batches with a client loop. RespClients drive the whole loop.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/client/scheduler/read_points.h"
#include "server/reads/local_reader.h"
#include "server/reads/read_rules.h"
#include "server/session/session.h"
#include "server/writes/write_batcher.h"
#include "tests/sim/clients/reads.h"
#include "tests/sim/clients/writes.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// The clock used for reads. A mutation makes it lag behind the node's clock.
class ReadClock final : public Clock {
 public:
  explicit ReadClock(const Node& node) : node_(node) {}
  Monotonic monotonic() const override;
  UnixMillis wall_ms() const override;
  uint64_t wall_us() const override;

 private:
  const Node& node_;
};

class Connections final : public server::ReadPoints::Host {
 public:
  Connections(Simulation& simulation, Node& node, replica::RaftStage& raft);
  ~Connections() override;
  // Starts accepting commands.
  void start();

  // Sends random commands on some connection.
  void ask();
  // Sends a read that only runs if the leader holds its lease.
  void read_under_lease();
  // Sends a read every millisecond on one connection, without waiting for the answers.
  void read_for(Time duration);

  // Called by the stages.
  void batch_done(replica::BatchOutcome outcome);
  void read_granted(uint64_t context, bool granted, raft::Index index);
  void applied_moved();

  // Describes unanswered requests; empty if there are none.
  std::string unanswered() const;

 private:
  struct Request {
    std::optional<Write> write;
    Read read;         // unless it is a write
    uint64_t end = 0;  // position of its end in the input
    // When the request before it had been answered or this one was accepted, and for how long the
    // node had been paused until then.
    std::optional<Time> begun = std::nullopt;
    Time time_paused = 0;
  };
  struct Connection {
    server::Session session;
    std::deque<Request> input;
    std::deque<Request> writes;                  // pending, with the reads that ride between them
    std::array<uint64_t, kCounters> counters{};  // as these have last returned them
    bool attend = false;
  };

  void ask(uint64_t context, bool lease) override;
  server::Session* find(server::SessionReference session) override;
  Monotonic now() const override;
  Monotonic request_time() const override { return now(); }
  Monotonic request_timeout() const override;
  void post_reply(server::RequestId /*request*/, std::string /*reply*/) override {}
  void listen(std::string_view /*key*/, bool /*awaited*/) override {}
  void resume(server::Session& session) override;

  Write draw_write();
  void name_caller(const Write& write);
  void receive(Connection& connection, Request request);
  void post(std::function<void()> message);
  void schedule_turn();
  void turn();
  void tick();
  void run_commands(Connection& connection);
  bool run(Connection& connection, Request& request);
  bool run_write(Connection& connection, Request& request);
  bool ride(Connection& connection, Request& request);
  void check_order(Connection& connection, const Request& request, std::string_view reply) const;
  bool is_too_early(const std::vector<Words>& commands) const;
  void begin(Request& request) const;
  bool may_read(const server::Session& session) const;
  bool lease_covers_mutated() const;
  void deliver(const server::WriteTarget& target, const server::WriteReply& reply);
  void check_time(const Request& request) const;

  Simulation& simulation_;
  World& world_;
  Node& node_;
  replica::RaftStage& raft_;
  const ReadClock clock_;
  server::Scheduler scheduler_{*this};
  server::ReadPoints read_points_{*this, scheduler_};
  server::WriteBatcher writes_;
  server::LocalReader reader_;
  KnownUsers users_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<std::function<void()>> inbox_;
  bool turn_scheduled_ = false;
  int64_t last_lease_ = 0;  // used by a mutation
};

}  // namespace kvorum::sim

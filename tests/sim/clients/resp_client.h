// RespClient: one connection to a real client loop. It checks that each request has one reply, in
// order and in time, and that each command sees exactly the earlier increments of a counter that
// only this connection uses.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "resp/reply_parser.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/cluster/pipe.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

struct RespRequest {
  struct Blocking {
    Time timeout = 0;  // 0: none
    // Reads that have a result if there is something for the command.
    std::vector<Words> probes = {};
  };

  Words words;
  std::optional<Blocking> blocking = {};
  // One of these is called, unless a blocking command ends with nothing. `answered` returns whether
  // the reply can be one to this request. INCR, GET, MULTI and EXEC need none of them.
  std::function<bool(const resp::Value& reply)> answered = {};
  std::function<void()> refused = [] {};
  std::function<void()> unknown = [] {};
};

// Errors that mean that the command was not and will not be executed.
bool is_refusal_of_loop(std::string_view error, const Simulation& simulation);

// Whether a read has failed because a snapshot skipped the batch that it rode with. `snapshots`:
// how many the node had installed when the read was sent.
bool is_lost_rider(std::string_view error, Node& node, uint64_t snapshots);

class RespClient {
 public:
  RespClient(Simulation& simulation, Node& node, size_t number);

  Node& node() const { return node_; }
  const std::string& counter_key() const { return counter_key_; }
  uint64_t session_id() const { return pipe_->session_id(); }
  bool connected() const;
  bool may_send() const { return connected() && !ended_; }
  size_t unanswered() const { return open_.size(); }

  void send(RespRequest request);
  void half_close();
  void disconnect();
  // From now on, CLIENT UNBLOCK may end its commands early. The request may travel for long.
  void expect_unblock() { may_be_unblocked_ = true; }

  // Call this regularly. Notices a crash of the node, and replies that are overdue.
  void tick();
  // At the end of the run. A pop that is still blocked has taken nothing.
  void stop();
  void check_final_state(const Workload::Ask& ask) const;

 private:
  // A moment in the time during which the node serves its clients.
  struct Moment {
    Time awake = 0;
    uint64_t client_pauses = 0;
  };
  struct Open {
    RespRequest request;
    Time sent = 0;
    Moment arrived;
    bool must_succeed = false;
    uint64_t snapshots = 0;                   // that the node had installed
    std::optional<Time> servable_since = {};  // Node::time_awake()
  };

  Moment now() const;
  void receive(std::string_view bytes, bool closed);
  void take_reply(const resp::Value& reply);
  void take_error(const Open& open, const std::string& error);
  bool take_result(const Open& open, const resp::Value& reply);
  bool take_count(const std::string& command, const resp::Value& reply);
  bool take_exec(const resp::Value& reply);
  void ended_with_nothing(const Open& open);
  void check_deadline(const Open& open) const;
  void check_not_forgotten(Open& open);
  void give_up();
  Words ask_node(const Words& command) const;
  [[noreturn]] void violated(const Open& open, const std::string& what) const;

  Simulation& simulation_;
  World& world_;
  Node& node_;
  const uint64_t incarnation_;
  const size_t number_;
  const std::string counter_key_;
  std::shared_ptr<Pipe> pipe_;
  resp::ReplyParser parser_;
  std::deque<Open> open_;
  Moment last_reply_;
  Moment last_unblocked_;  // the last reply to a blocking command
  std::optional<Moment> ended_;
  // A blocking command was open at the half-close, so what follows it may get no reply.
  bool cut_short_ = false;
  bool closed_ = false;
  bool may_be_unblocked_ = false;
  // The commands of the open transaction.
  std::optional<std::vector<std::string>> queued_;
  // What the answered commands have made of the counter. They differ after an unknown outcome.
  int64_t count_min_ = 0;
  int64_t count_max_ = 0;
};

}  // namespace kvorum::sim

// RespClients: the clients of the real client loops. They come and go, and send pipelines of
// counting, pushing and blocking commands. All their keys begin with "resp:".
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raft/types.h"
#include "tests/sim/clients/resp_client.h"
#include "tests/sim/clients/shared_lists.h"

namespace kvorum::sim {

class RespClients {
 public:
  // How long one CLIENT PAUSE delays commands. A loop notices its end during housekeeping.
  static constexpr Time kPauseLastsMax = 160 * kMillisecond;

  explicit RespClients(Simulation& simulation);

  void start();
  // The faults are over, and the cluster has settled.
  void expect_success() { calm_ = true; }
  // Ends the load with something for every key, which the blocked clients must get.
  void finish();
  void check_final_state(Node& node);
  uint64_t replies() const { return replies_; }

  // For each client.
  bool must_serve(const Node& node) const;
  uint64_t pauses_of(const Node& node) { return pauses_[&node].ended; }
  bool may_be_paused(const Node& node);
  void note_reply() { ++replies_; }

 private:
  struct Visit {
    RespClient* client = nullptr;
    SharedLists* lists = nullptr;
    Time until = 0;
  };

  // The CLIENT PAUSE requests to one node.
  struct Pauses {
    uint64_t sent = 0;
    uint64_t ended = 0;
    Time felt_until = 0;  // Node::time_awake()
  };

  void tick();
  void schedule(size_t place);
  void act(Visit& visit);
  RespClient* connect();
  void send_pipeline(const Visit& visit);
  void send_counting(RespClient& client);
  void send_pause(RespClient& client);
  void send_unblock(RespClient& client);
  RespRequest draw_blocking(SharedLists& lists);
  RespRequest draw_pop(SharedLists& lists, Time timeout);
  RespRequest draw_move(SharedLists& lists, Time timeout);
  RespRequest stream_read(Time timeout);
  RespRequest push(SharedLists& lists, size_t list);
  RespRequest stream_add();

  Simulation& simulation_;
  World& world_;
  SharedLists early_lists_;
  // For the clients that come after the faults. They do not disconnect, so few pops can excuse a
  // lost element.
  SharedLists late_lists_;
  std::string newest_entry_ = "0-0";  // of the stream, as far as it was acknowledged
  std::vector<std::unique_ptr<RespClient>> clients_;  // all that there ever were
  std::vector<Visit> visits_;
  std::map<const Node*, Pauses> pauses_;
  uint64_t replies_ = 0;
  bool calm_ = false;
  bool finished_ = false;
};

}  // namespace kvorum::sim

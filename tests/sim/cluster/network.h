// Network: carries messages and snapshots between nodes. They are lost, duplicated, delayed,
// reordered, or cut off in one or both directions. Like a real link, each one has two connections,
// so that urgent messages overtake large ones.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "peer/messages.h"
#include "peer/route.h"
#include "tests/sim/cluster/sim_store.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;
class Simulation;

class Network {
 public:
  explicit Network(Simulation& simulation);

  void send(Node& from, raft::NodeId to, peer::Message message);
  void send_snapshot(Node& from, raft::NodeId to, raft::Index at_least);

  // Links a started node with all others.
  void connect(Node& node);
  void cut(raft::NodeId from, raft::NodeId to) { cut_.insert({from, to}); }
  // Whether a question and its answer get through.
  bool connects(raft::NodeId from, raft::NodeId to) { return !lost(from, to) && !lost(to, from); }
  void mend(raft::NodeId from, raft::NodeId to);
  // Repairs all links.
  void mend_all();
  // Chooses new random rates of loss, duplication and delay for every link.
  void disturb();
  void recover_from_faults();
  void slow_down(raft::NodeId to, Time by) { slow_[to] = by; }

  const std::map<std::string, Image>& snapshots() const { return snapshots_; }
  uint64_t messages() const { return messages_; }
  uint64_t snapshots_installed() const { return installed_; }

 private:
  struct Transfer;
  using Connection = peer::Route::Connection;
  struct Way {
    raft::NodeId from;
    raft::NodeId to;
    Connection connection = Connection::kQuick;
    auto operator<=>(const Way&) const = default;
  };

  bool lost(raft::NodeId from, raft::NodeId to);
  Time delay(raft::NodeId to);
  Time arrival(const Way& way);
  void carry(const Way& way, peer::Message message);
  void deliver(raft::NodeId from, raft::NodeId to, const peer::Message& message);
  void transfer(Node& from, raft::NodeId to, const Image& image);
  void end(const std::shared_ptr<Transfer>& transfer, bool delivered);
  void resend_as_new(raft::NodeId to, const peer::ForwardedBatch& batch);

  Simulation& simulation_;
  World& world_;
  std::set<std::pair<raft::NodeId, raft::NodeId>> cut_;
  std::map<raft::NodeId, Time> slow_;
  uint64_t loss_percent_ = 0;
  uint64_t double_percent_ = 0;
  uint64_t overtake_percent_ = 0;
  Time delay_max_ = 0;
  Time bulk_delay_max_ = 0;  // extra delay while much is in transit
  std::map<Way, Time> last_arrivals_;
  std::map<std::string, Image> snapshots_;
  uint64_t messages_ = 0;
  uint64_t installed_ = 0;
  std::set<std::string> forwarded_;  // for a mutation: messages that were forwarded before
};

}  // namespace kvorum::sim

// Consensus: the Raft core of a process, with the real administration of members around it, above a
// Folder.
#pragma once

#include <string>
#include <vector>

#include "replica/members/administration.h"
#include "replica/members/member_links.h"
#include "tests/sim/fleet/folder.h"

namespace kvorum::sim::fleet {

class Fleet;
class Machine;
class Process;

inline constexpr Time kTick = 50 * kMillisecond;

class Consensus final : private replica::PeerGateway {
 public:
  Consensus(Fleet& fleet, Machine& machine, Process& process);

  const raft::Core& core() const { return core_; }
  bool hears_leader() const;
  // Whether it leads, and knows that `node` is not a member.
  bool refuses(raft::NodeId node) const;

  void tick();
  void linked(raft::NodeId node) { administration_.linked(node); }
  void change(replica::AdminRequest request, replica::AdminDone done, bool forward = true);
  // Does nothing unless it leads. `number` may be kMaintenance.
  void write(uint64_t number);

 private:
  void receive(raft::NodeId from, peer::Message message);
  bool install(const raft::SnapshotMeta& snapshot, const Writes& writes);
  void advance();
  void apply(const std::vector<raft::EntryPtr>& entries);

  void send(raft::NodeId to, peer::Message message) override;
  void members_changed(const std::vector<raft::Member>& members) override;
  void send_snapshot(const raft::Member& peer, raft::Index at_least) override;
  void removed() override;
  void diverged(std::string) override {}
  void rebuilt() override {}

  Fleet& fleet_;
  Machine& machine_;
  Process& process_;
  raft::Core core_;
  replica::NodeState state_;
  replica::Administration administration_;
  replica::MemberLinks links_{core_, state_, *this};
  std::vector<raft::Member> members_;
  uint64_t ticks_ = 0;
  Time leader_heard_ = 0;
};

}  // namespace kvorum::sim::fleet

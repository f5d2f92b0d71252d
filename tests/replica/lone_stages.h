// What surrounds stages that are tested on their own: no clients, no other members, and no thread
// to wake.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/waker.h"
#include "replica/peer_gateway.h"
#include "replica/stage_messages.h"

namespace kvorum::replica {

class NoClients : public ClientGateway {
 public:
  void batch_done(uint32_t, BatchOutcome) override {}
  void batch_executed(uint32_t, uint64_t, const std::vector<command::ReachedRevision>&) override {}
  void events(std::shared_ptr<const LiveEvents>) override {}
  void read_granted(uint32_t, uint64_t, bool, raft::Index) override {}
  void applied_moved(raft::Index) override {}
  void events_skipped() override {}
  void published(std::vector<command::ScriptMessage>) override {}
  void slow(SlowNote) override {}
};

class NoPeers : public PeerGateway {
 public:
  void send(raft::NodeId, peer::Message) override {}
  void members_changed(const std::vector<raft::Member>&) override {}
  void send_snapshot(const raft::Member&, raft::Index) override {}
  void removed() override {}
  void diverged(std::string) override {}
  void rebuilt() override {}
};

class StillWaker final : public Waker {
 public:
  void wake() override {}
};

}  // namespace kvorum::replica

// LargeMessages: passes messages from the network to the raft stage. Posting a message checks its
// batches, which may take longer than an election timeout. So a large one is posted by a thread of
// its own, as are those that must not overtake it.
#pragma once

#include <atomic>
#include <cstddef>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "replica/raft_stage.h"

namespace kvorum::server {

class LargeMessages final : public Stage {
 public:
  explicit LargeMessages(replica::RaftStage& raft);

  void start() { thread_.start(); }
  // Call this after the network has stopped, and before the raft stage ends.
  void stop() { thread_.stop(); }
  // On the network's thread.
  void pass(replica::RaftStage::FromPeer arrived);

  bool drain() override;

 private:
  replica::RaftStage& raft_;
  StageThread thread_{"large-messages"};
  Mailbox<replica::RaftStage::FromPeer> mailbox_;
  std::vector<replica::RaftStage::FromPeer> inbox_;
  std::atomic<size_t> waiting_{0};  // not posted to the raft stage yet
};

}  // namespace kvorum::server

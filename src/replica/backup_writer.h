// BackupWriter: the stage that writes backups (backup.h), one after the other. It has a thread of
// its own, so that checkpoints keep the log short however slow the backup's disk is.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "replica/backup.h"
#include "replica/node_state.h"
#include "replica/stage_messages.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class BackupWriter final : public Stage {
 public:
  BackupWriter(storage::Store& store, const Clock& clock, NodeState& state, std::string cluster,
               Waker& waker);

  // Copies the last checkpoint, and verifies the copy.
  void post(BackupOrder backup, Completion done) {
    mailbox_.post({std::move(backup), std::move(done)});
  }
  bool drain() override;

 private:
  struct Order {
    BackupOrder backup;
    Completion done;
  };

  storage::Store& store_;
  const Clock& clock_;
  NodeState& state_;
  const std::string cluster_;
  Mailbox<Order> mailbox_;  // a client waits for each
  std::vector<Order> inbox_;
};

}  // namespace kvorum::replica

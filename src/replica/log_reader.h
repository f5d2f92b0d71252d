// LogReader: the stage that reads entries from the log's files, for members that catch up after a
// snapshot (raft::LogRead).
#pragma once

#include <string>
#include <vector>

#include "base/mailbox.h"
#include "base/waker.h"
#include "raft/core.h"
#include "storage/wal/wal_tail.h"

namespace kvorum::replica {

class RaftStage;

class LogReader final : public Stage {
 public:
  // An answer ends with the entry that reaches `answer_bytes`.
  LogReader(storage::FileSystem& files, std::string wal_folder, RaftStage& raft, Waker& waker,
            size_t answer_bytes = 4 << 20);

  void post(const raft::LogRead& request) { mailbox_.post(request); }
  bool drain() override;

 private:
  void read(const raft::LogRead& request);

  storage::WalTail tail_;
  RaftStage& raft_;
  const size_t answer_bytes_;
  Mailbox<raft::LogRead> mailbox_;  // the core asks once for each member
  std::vector<raft::LogRead> inbox_;
};

}  // namespace kvorum::replica

// SnapshotSender: sends snapshots to other nodes, one after the other, on its own thread and
// connections, so that they delay neither heartbeats nor writes. After a broken connection, it
// dials again and continues where the receiver is.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mailbox.h"
#include "base/published.h"
#include "base/result.h"
#include "base/stage_thread.h"
#include "peer/cancellable_wait.h"
#include "peer/network.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::peer {

struct SnapshotSenderOptions {
  uint64_t bytes_per_second = 0;  // 0: no limit
  std::chrono::milliseconds connect_timeout{2000};
  // If the receiver owes an answer and is silent for this long, it is dialled again.
  std::chrono::milliseconds silence_max{30'000};
  // Time for the receiver to check and install the snapshot. A large one takes a while.
  std::chrono::milliseconds install_timeout{600'000};
  // The transfer fails after this many consecutive attempts without progress.
  unsigned attempts_max = 5;
  std::chrono::milliseconds backoff_min{100};
  std::chrono::milliseconds backoff_max{2000};
};

class SnapshotSender final : private Stage {
 public:
  // Called with the result: installed, or why not. Runs on the sender's thread, or during and after
  // stop() on the thread that calls send() or stop().
  using Done = std::function<void(Status)>;
  // Asked often on the sender's thread. If it fails, so does the transfer.
  using MayGoOn = std::function<Status()>;

  explicit SnapshotSender(Identity identity, SnapshotSenderOptions options = {});
  ~SnapshotSender() override { stop(); }
  SnapshotSender(const SnapshotSender&) = delete;
  SnapshotSender& operator=(const SnapshotSender&) = delete;

  // Any thread. `done` is called exactly once, after `files` have been closed. It must not destroy
  // or stop the sender.
  void send(raft::NodeId to, std::string address, std::unique_ptr<storage::BackupSource> files,
            raft::SnapshotMeta meta, Done done, MayGoOn may_go_on = ok);
  // Any thread. Replaces Identity::access for the next snapshots.
  void set_access(Access access);
  // Stops promptly. Current and waiting transfers fail. Safe to call twice, and concurrently with
  // send().
  void stop();

 private:
  struct Order {
    raft::NodeId to;
    std::string address;
    std::unique_ptr<storage::BackupSource> files;
    raft::SnapshotMeta meta;
    Done done;
    MayGoOn may_go_on;
  };

  bool drain() override;
  void carry_out(Order& order);
  void fail_all();

  const Identity identity_;
  Published<Access> access_{std::make_shared<const Access>(identity_.access)};
  const SnapshotSenderOptions options_;
  CancellableWait wait_;
  StageThread thread_{"snapshot-out", Pace::kYielding};
  Mailbox<Order> mailbox_{size_t{1} << 20, thread_.waker()};
  std::vector<Order> inbox_;
};

}  // namespace kvorum::peer

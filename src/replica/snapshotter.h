// Snapshotter: the stage that takes checkpoints, and waits for the store's disk meanwhile.
// After a checkpoint it tells the core and the log writer what the log no longer
// needs to hold.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "replica/node_state.h"
#include "replica/stage_messages.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class LogWriter;
class RaftStage;

// A checkpoint held open, and what it contains.
struct SnapshotSource {
  std::unique_ptr<storage::BackupSource> files;
  raft::SnapshotMeta meta;
};

class Snapshotter final : public Stage {
 public:
  Snapshotter(storage::Store& store, const Clock& clock, NodeState& state, ClientGateway& clients,
              Waker& waker);

  void attach(RaftStage& raft, LogWriter& log_writer);

  // `done` may be empty. Requests that are waiting at the same time share one checkpoint.
  void post_checkpoint(Completion done);
  // Gives the disk free space from the store's files (storage::Store::compact). `done` is told
  // whether there may be more.
  void post_compaction(std::function<void(bool more)> done);

  // Takes a checkpoint that reaches `at_least`, and opens it for reading.
  using StreamReady = std::function<void(Result<SnapshotSource>)>;
  void post_stream(raft::Index at_least, StreamReady ready);

  // Hashes a slice (see state_hash.h) of what `reader` sees at `index`, and tells the raft stage.
  // `ended` is called when the view is closed.
  struct Check {
    raft::Index index;
    std::string from;
    uint64_t bytes_max = 0;
    std::unique_ptr<storage::Reader> reader;
    storage::View* view = nullptr;
    std::function<void()> ended;
  };
  void post_check(Check check) { mailbox_.post(std::move(check)); }
  // Whether something that takes long is running. A check would hold its view open until then.
  bool busy() const { return busy_.load(std::memory_order_relaxed); }

  bool drain() override;

 private:
  struct Stream {
    raft::Index at_least;
    StreamReady ready;
  };
  struct Checkpoint {
    Completion done;
  };
  struct Compaction {
    std::function<void(bool more)> done;
  };
  using Message = std::variant<Checkpoint, Stream, Check, Compaction>;

  // True if the message is a request that needs no checkpoint. It is handled then.
  bool handle_alone(const Message& message);
  void check(const Check& request);
  Status checkpoint();
  Result<SnapshotSource> open_stream(raft::Index at_least);

  storage::Store& store_;
  const Clock& clock_;
  NodeState& state_;
  ClientGateway& clients_;
  RaftStage* raft_ = nullptr;
  LogWriter* log_writer_ = nullptr;
  Mailbox<Message> mailbox_;
  std::vector<Message> inbox_;
  std::atomic<bool> busy_{false};
};

}  // namespace kvorum::replica

// ArchiveFeed: the stage that serves archivers (`kvorum backup --archive`). It reads committed
// entries from the files of the write-ahead log, and a checkpoint for a base backup, on a thread of
// its own. So no other stage ever waits for an archiver. All public functions are for any thread,
// and all callbacks run on the stage's.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/published.h"
#include "replica/node_state.h"
#include "replica/snapshotter.h"
#include "storage/wal/wal_tail.h"

namespace kvorum::replica {

class ArchiveFeed final : public Stage {
 public:
  // What an archiver has reported last.
  struct Progress {
    std::optional<raft::Index> index;  // nothing: it archives another cluster
    UnixMillis time = 0;               // up to which its archive can be restored
    Monotonic heard{0};
    UnixMillis damage_found = 0;  // when it last found files missing or damaged; 0: never
  };
  using Archives = std::map<std::string, Progress>;  // by name

  // A block is the records (archive_record.h) of some small entries, or of one large entry. Only
  // the latter has several pieces.
  struct LogPiece {
    bool continues = true;  // false: this log does not have what follows the requested entry
    raft::EntryId applied;
    uint64_t revision = 0;
    // Everything that was committed at this cluster time is at or before `applied`; 0: unknown.
    UnixMillis time = 0;
    std::optional<Monotonic> staleness;
    uint64_t block_bytes = 0;
    std::string bytes;
  };
  struct ReadLog {
    std::optional<raft::EntryId> after;  // nothing: no entries are wanted
    uint64_t offset = 0;                 // in the block
    std::function<void(Result<LogPiece>)> done;
  };

  struct Base {
    uint64_t handle = 0;
    storage::AppliedState state;
    UnixMillis time = 0;  // no entry in it is later
    std::vector<storage::BackupSource::File> files;
  };
  // Takes a checkpoint and holds it open, until it is closed or no longer read.
  struct OpenBase {
    raft::Index at_least;
    std::function<void(Result<Base>)> done;
  };
  struct ReadBase {
    uint64_t handle = 0;
    uint64_t file = 0;
    uint64_t offset = 0;
    std::function<void(Result<std::string>)> done;
  };
  struct CloseBase {
    uint64_t handle = 0;
  };

  struct Report {
    std::string name;
    std::optional<Progress> progress;  // nothing: the archive is given up
  };
  using Request = std::variant<ReadLog, OpenBase, ReadBase, CloseBase, Report>;

  struct Parts {
    storage::Store& store;
    const Clock& clock;
    NodeState& state;
    Snapshotter& snapshotter;
  };
  ArchiveFeed(Parts parts, std::string wal_folder, std::string cluster, Waker& waker);

  // False if too many requests are waiting.
  [[nodiscard]] bool post(Request request);
  // Call it regularly. Lets go of what archivers no longer need, or may no longer hold.
  void look();
  std::shared_ptr<const Archives> archives() const { return published_.load(); }

  bool drain() override;
  // After the stage's thread has ended, and before the store takes its last checkpoint.
  void close() { base_.reset(); }

 private:
  struct Look {};  // only wakes the stage
  struct BaseReady {
    Result<SnapshotSource> source;
    std::function<void(Result<Base>)> done;
  };
  using Message = std::variant<Request, Look, BaseReady>;
  struct LargeBlock {
    std::string bytes;
    Monotonic used{0};
  };

  void handle(Request& request);
  void handle(ReadLog& request);
  void handle(OpenBase& request);
  void handle(BaseReady& ready);
  void handle(ReadBase& request);
  void handle(CloseBase& request);
  void handle(Report& report);
  void handle(Look&) {}
  Status fill(LogPiece& piece, raft::EntryId after, uint64_t offset);
  void let_go();

  const Parts parts_;
  const std::string cluster_;
  const std::unique_ptr<storage::FileSystem> files_;
  storage::WalTail tail_;
  Mailbox<Message> mailbox_;
  std::vector<Message> inbox_;
  std::atomic<bool> in_use_{false};  // there was a request
  Archives archives_;
  Published<Archives> published_;
  std::map<raft::Index, LargeBlock> large_;  // by the entry before it
  std::unique_ptr<storage::BackupSource> base_;
  uint64_t base_handle_ = 0;
  Monotonic base_used_{0};
  uint64_t disk_used_at_base_ = 0;
};

}  // namespace kvorum::replica

// Wal: the write-ahead log, a node's only log. It is one stream of entries and hard state, in
// checksummed frames in segment files. One append() is one frame, written and synced at once.
// Owned by one thread. A failed write or sync is never retried: the caller must end the process. A
// full disk is the exception: see AppendOutcome and sync().
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "storage/files/file_system.h"

namespace kvorum::storage {

struct WalOptions {
  std::string folder;  // created if missing
  uint64_t segment_bytes = 64 << 20;
  uint64_t log_id = 0;  // for a new log; 0: random
  // While this is true, new segments are as small as possible. May be null.
  const std::atomic<bool>* disk_low = nullptr;
  // A segment takes only a small part of this room. May be null; 0: not measured.
  const std::atomic<uint64_t>* disk_free_bytes = nullptr;
};

struct WalRecovery {
  raft::HardState hard_state;
  raft::Index compacted;      // entries up to this one are gone: `after`, as given to open
  raft::Term compacted_term;  // of the entry at `compacted`; 0 if it is not in the log
  std::vector<raft::EntryPtr> entries;  // all later entries, contiguous
  uint64_t torn_bytes = 0;  // removed from the end: an unfinished write, never acknowledged
};

// Gets what an intact log contains, before any file is changed. An error ends the opening.
using WalApproval = std::function<Status(const WalRecovery& found)>;

struct WalBatch {
  std::optional<raft::HardState> hard_state;
  // Contiguous; an entry at or before the last index replaces everything from its index on.
  std::span<const raft::EntryPtr> entries;
};

enum class AppendOutcome : uint8_t {
  kWritten,
  kDiskFull,  // the batches were not written, and the log is as before
};

class Wal {
 public:
  // Reads every segment. `after` is the last log index in the store's checkpoint, so entries up to
  // it may be missing. Fails on damage outside a torn tail, on a gap, on a foreign file, and on a
  // newer format. The error names the file, the offset and what the operator can do, and the log
  // stays unchanged.
  // An empty folder becomes a new log, and is only accepted with after == 0. To start a log behind
  // a restored store, open it with 0 and then call reset(). If a log ends before `after`, its reset
  // behind an installed snapshot was interrupted, and is completed now.
  static Result<std::unique_ptr<Wal>> open(FileSystem& files, WalOptions options, raft::Index after,
                                           WalRecovery& recovered, const WalApproval& approve = {});
  virtual ~Wal() = default;

  // Writes all batches as one frame and syncs once. Does nothing if they are empty. After kWritten
  // they are durable. After an error, every further call fails with the same error.
  Result<AppendOutcome> append(std::span<const WalBatch> batches);
  // append() in parts: written batches are durable once sync() returns kWritten. The optional
  // begin_sync() lets the disk work in the background, and returns whether it does. Nothing else
  // may be called before sync().
  virtual Result<AppendOutcome> write(std::span<const WalBatch> batches) = 0;
  virtual bool begin_sync() = 0;
  // Called after begin_sync(): waits for the disk, but no longer than this. Returns false if sync()
  // would still have to wait.
  virtual bool sync_ends_within(std::chrono::milliseconds) { return true; }
  // A file system that copies on write may find the disk full only now. Then the batches stay
  // unsynced, and only compact() and sync() may be called. The next sync() writes them again.
  virtual Result<AppendOutcome> sync() = 0;
  // Removes segments that only hold entries up to `index`, oldest first. `index` must not be
  // greater than the checkpointed index. If that is all of a long log, or the disk needs the unused
  // part of the newest segment, the log goes on in a small segment.
  virtual Status compact(raft::Index index) = 0;
  // Starts the log again after a snapshot was installed: the next entry is last.index + 1. The
  // store must already hold `last` durably. Otherwise open() would find a gap after a crash.
  virtual Status reset(raft::EntryId last, const raft::HardState& hard_state) = 0;

  virtual uint64_t bytes() const = 0;  // used bytes of all segments
  virtual size_t segments() const = 0;
};

}  // namespace kvorum::storage

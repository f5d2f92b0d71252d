// What the stages of the write path send each other. Plain values; entries are shared, never
// copied.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/result.h"
#include "command/executor.h"
#include "raft/core.h"
#include "replica/slow_note.h"

namespace kvorum::replica {

// A batch that reaches this size is sent immediately, and a second thread processes it while the
// client loop continues to read. If a turn brings in less, the loop processes the batch itself.
inline constexpr size_t kEntryBytesMax = 32 << 10;
// The same for short writes, of which so many take about as long as a sync on a fast disk.
inline constexpr size_t kEntryWritesMax = 128;
// From this size on, an entry takes long to copy, check, send and write.
inline constexpr size_t kLargeEntryBytes = 1 << 20;

// A client loop's handle for a batch that it proposed.
struct BatchOrigin {
  uint32_t loop = 0;
  uint64_t batch = 0;
  // The protocol of each item's connection; empty when all speak RESP2.
  std::vector<resp::Protocol> protocols;
  command::CommandProtocols command_protocols = {};
  bool script_arguments = false;                           // see ScriptTrace::with_arguments
  size_t reply_bytes_max = resp::ReplyWriter::kUnbounded;  // see ReplyBuffer::bytes_max
  bool brief = false;  // it is known to take little time, so a client loop may execute it
  std::shared_ptr<const command::Riders> riders = {};  // null if it has none
  // Set when it is handed to the applier. From then on two stages may answer it, and the first
  // counts.
  std::shared_ptr<std::atomic<bool>> answered = {};

  bool claim_answer() const { return !answered || !answered->exchange(true); }
};

// An entry for the applier. For speculative execution, it is likely to be committed next.
struct CommittedEntry {
  raft::EntryPtr entry;
  std::optional<BatchOrigin> origin;  // set if a client loop of this node waits for it
};

// A slow command in a batch, and the item that it was or belonged to.
struct SlowWrite {
  size_t item = 0;
  SlowNote note;
};

// The result of a batch: the replies, or one error for every item.
struct BatchOutcome {
  uint64_t batch = 0;
  command::ReplyBuffer replies;
  std::string error;  // a complete error text; empty: `replies` holds one reply for each item
  std::vector<Monotonic> elapsed = {};  // how long each item took to execute
  std::vector<SlowWrite> slow = {};
  // With an error: a state in which this node's newest batch has at most this index
  // (storage::Proposer) contains neither this batch nor a later one.
  raft::Index unexecuted_at = {};
  bool timed_out = false;  // the error came after server.request_timeout_ms
};

// Notices, and the changes of revisions after `after`, up to `through`, to keys that anyone listens
// to. Notices alone need no revisions: `through` is 0.
struct LiveEvents {
  explicit LiveEvents(const command::KeyInterest* interest = nullptr,
                      command::WantedNotices notices = {}, size_t bytes_max = SIZE_MAX)
      : events(interest, notices, bytes_max) {}

  uint64_t after = 0;
  uint64_t through = 0;
  EventId last;  // of all changes up to `through`, whether anyone listens or not
  command::EventBatch events;
  Monotonic posted_at{0};  // only set if there are events
};

// A complete store in a folder next to the node's own, and what it contains.
struct Snapshot {
  std::string folder;
  raft::SnapshotMeta meta;
};

// Receives the stages' finished work. Implemented by the group of client loops. The stages know
// nothing else about clients. Callable from any thread.
class ClientGateway {
 public:
  virtual ~ClientGateway() = default;
  virtual void batch_done(uint32_t loop, BatchOutcome outcome) = 0;
  // Which revisions the items of a batch produced. Called before the events of its changes, and
  // before its outcome.
  virtual void batch_executed(uint32_t loop, uint64_t batch,
                              const std::vector<command::ReachedRevision>& reached) = 0;
  virtual void events(std::shared_ptr<const LiveEvents> events) = 0;
  // A read that was requested with `context` may run once `index` is applied. If `granted` is
  // false, the loop must ask again. A second grant with a lower index may follow (ReadPolls).
  virtual void read_granted(uint32_t loop, uint64_t context, bool granted, raft::Index index) = 0;
  // Some changes will not arrive as events, for example because a snapshot contained them.
  virtual void events_skipped() = 0;
  // Scripts have called PUBLISH. Called before applied_moved() reports their entry.
  virtual void published(std::vector<command::ScriptMessage> messages) = 0;
  // applied_index has moved, so loops check whether granted reads can now run.
  virtual void applied_moved(raft::Index index) = 0;
  // Something took too long.
  virtual void slow(SlowNote note) = 0;
};

// Called on the stage's thread when the requested work has ended, with its result.
using Completion = std::function<void(Status)>;

}  // namespace kvorum::replica

// Core: Raft as a pure state machine (Ongaro's dissertation). No clock, threads, locks, files,
// sockets or global randomness. One owner calls it.
//
// The core withholds votes, vote requests, append acknowledgements and the leader's own match index
// until persisted() covers what they promise, and entries to apply until they are committed and
// durable here. So the parts of a Ready may be executed in any order, except that log writes keep
// theirs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "raft/messages.h"
#include "raft/types.h"

namespace kvorum::raft {

struct CoreOptions {
  NodeId id;
  // Must differ at every start of a node. It also determines the numbers of forwarded reads, and an
  // answer to a read from before a restart must not match a new one.
  uint64_t random_seed = 0;
  // Length of a tick. Promises to other members are in milliseconds, because their ticks may
  // differ.
  uint32_t tick_ms = 10;
  uint32_t election_timeout_ticks = 10;  // randomised to [n, 2n)
  uint32_t heartbeat_interval_ticks = 2;
  // The lease granted by a voter that promises election_timeout_ticks, counted from when the
  // heartbeat round was sent. Other promises grant proportionally more or less. It must be shorter
  // than the promise by the clock drift to tolerate. 0 disables the lease.
  uint32_t lease_ticks = 8;
  // A leader hands over leadership if its disk has not finished a write for this long and a
  // majority has stored that write without it. 0 disables this.
  uint32_t disk_stall_ticks = 0;
  // A log that ends before this index is from an earlier cluster, so its node runs for no election.
  Index cluster_begins_at = {};
  size_t append_bytes_max = 1 << 20;    // entries in one AppendRequest
  size_t inflight_appends_max = 64;     // unacknowledged AppendRequests to a peer
  size_t inflight_bytes_max = 8 << 20;  // and their bytes
  // With this many unacknowledged, a peer gets new entries only once in each tick.
  size_t eager_appends_max = 24;
  // Maximum for proposals not yet committed and applied here; more are refused. A proposal
  // counts as half of this at most, so that a long one need not wait until nothing else is pending.
  size_t uncommitted_bytes_max = 64 << 20;
  // Maximum for applied entries kept in memory for slow peers: this many bytes if the checkpoint
  // contains them, twice as many if not. What this node itself needs is always kept. Without peers,
  // nothing else is.
  size_t tail_bytes_max = 128 << 20;
  // Below this feature level, the only proposal that is taken is a configuration that reaches it.
  FeatureLevel level_floor = {};
  size_t committed_bytes_max = 1 << 20;  // entries in one Ready::committed; at least one entry
};

// What storage found when the node started.
struct Recovered {
  HardState hard_state;
  SnapshotMeta snapshot;          // the state machine's checkpoint; last.index 0 when there is none
  std::vector<EntryPtr> entries;  // everything after it, contiguous
  // How long this node had promised to defend a leader before it stopped (AppendReply::defends_ms).
  // A shorter election timeout since then does not end that promise early.
  uint64_t defends_ms = 0;
};

enum class Role : uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

// A position in the stream of log writes. When persisted() returns it, everything handed out up to
// it is durable. Increases by one with each Ready that contains a write.
using WriteToken = Strong<struct WriteTokenTag>;

struct PersistRequest {
  WriteToken token;
  std::optional<HardState> hard_state;  // set when term or vote changed, or with entries
  std::vector<EntryPtr> entries;        // overwrite anything at or after entries[0].index
};

// A linearizable read that may run once `index` is applied. `context` is the caller's value.
struct ReadGrant {
  uint64_t context = 0;
  Index index;
};

// A peer that catches up needs entries that are only in the log's files: some of
// those after `after`, and none beyond `last`. They are committed.
struct LogRead {
  NodeId peer;
  Index after;
  EntryId last;
};

// All pending work. Empty parts need no action.
struct Ready {
  std::optional<PersistRequest> persist;
  std::vector<Envelope> messages;
  // Entries to apply, in order, each exactly once. They are committed and durable here, so the
  // state machine is never ahead of the local log.
  std::vector<EntryPtr> committed;
  std::vector<ReadGrant> reads;
  std::vector<uint64_t> lost_reads;  // contexts of reads that can't be granted; ask again
  // Peers that need a snapshot. Always report the outcome with snapshot_sent(). The snapshot must
  // contain everything before CoreStatus::first; take a checkpoint first if the last one is older.
  std::vector<NodeId> snapshot_peers;
  std::vector<LogRead> log_reads;  // always answer with log_read()
};

struct PeerStatus {
  NodeId id;
  Index match;
  Index next;
  bool recently_active = false;
  bool learner = false;
  bool snapshot_pending = false;
  uint32_t ticks_since_contact = 0;
  // It has answered a round that began within the last election timeout, as a voter must.
  bool answers_in_time = false;
  // The stamp of the first entry that it lacks, or a later one if that is unknown. 0: it lacks
  // none.
  UnixMillis lacks_since = 0;
};

struct CoreStatus {
  NodeId id;
  Role role = Role::kFollower;
  NodeId leader;  // kNoNode when unknown
  HardState hard_state;
  Index applied;
  Index persisted;
  EntryId last;
  UnixMillis last_stamp = 0;
  Index first;  // first index still in memory
  Index checkpoint;
  bool eligible = false;  // its log and configurations let this node run for election
  // Leader only: an entry of its own term is committed, so its commit index is up to date.
  bool leader_ready = false;
  // Leader only: remaining ticks of the lease; 0 if there is none.
  uint32_t lease_ticks_left = 0;
  NodeId transfer_target;
  Configuration configuration;  // the newest in the log, committed or not
  Index configuration_index;
  Configuration committed_configuration;  // the newest that is known to be committed
  std::vector<PeerStatus> progress;       // leader only
};

// kTooLong: longer than kEntryDataBytesMax (limits.h).
enum class ProposeError : uint8_t { kNotLeader, kBusy, kTransferring, kTooLong };

class Core {
 public:
  Core(CoreOptions options, Recovered recovered);
  ~Core();
  Core(Core&&) noexcept;

  // Advances time by one tick. The lease is safe only if every tick that is due has been delivered
  // before step() and read_index() are called, also after a pause.
  void tick();
  // A message from a peer. Any content is tolerated.
  void step(Envelope envelope);
  // Leader: appends a command entry, stamped max(stamp, last stamp). Returns the id it will have if
  // it commits. The entry is committed only if exactly this id appears in Ready::committed.
  tl::expected<EntryId, ProposeError> propose(std::string data, UnixMillis stamp);
  // Whether propose() would take data of this size now.
  tl::expected<void, ProposeError> may_propose(size_t bytes) const;
  // The size of the entries that are not applied yet, committed or not.
  size_t pending_bytes() const;
  // Leader: starts a change to `target`. If more than one voter changes, the core goes through a
  // joint configuration and leaves it automatically. The change is complete when `target` is a
  // committed entry. Fails with a message while another change is in progress.
  Result<EntryId> propose_configuration(Configuration target, UnixMillis stamp);
  // Everything up to `token` is durable here.
  void persisted(WriteToken token);
  // The log writes are late for a reason other than the disk. disk_stall_ticks counts from now.
  void excuse_disk();
  // The state machine has applied entries up to `index`.
  void applied(Index index);
  // The state machine has a checkpoint at `snapshot`. Older entries are kept only as far as
  // tail_bytes_max allows for slow peers.
  void checkpointed(SnapshotMeta snapshot);
  // All members are known to have the entries up to this one, so few of those are kept in memory. A
  // leader finds that out, and the owner of a follower may tell it.
  Index everywhere() const;
  void note_everywhere(Index index);
  // Whether nobody but reads waits for commits here. A patient follower may learn of them a tick
  // later (AppendReply::patient), and hand the entries out after another.
  void set_patient(bool patient);
  // Requests a linearizable read point, which is returned in Ready::reads or lost_reads. A follower
  // asks its leader. With `lease`, a leader that holds its lease grants it without a round.
  void read_index(uint64_t context, bool lease);
  // Leader: hands over to `target`, or to the most caught-up voter if it is kNoNode.
  Status transfer_leadership(NodeId target);
  // A snapshot was sent to `peer`, successfully if `delivered`. Replication continues after it.
  void snapshot_sent(NodeId peer, EntryId last, bool delivered);
  // Instead of snapshot_sent(): this node has no state to give. The peer gets what the log's files
  // have, because nobody else may have these entries.
  void snapshot_impossible(NodeId peer);
  // The peer gets a snapshot that the core has not asked for. Should it fall behind in the near
  // future, it continues from the log's files.
  void keep_files_for(NodeId peer);
  // The answer to a LogRead: its entry `after`, and some that follow. None: the files lack them.
  void log_read(NodeId peer, EntryId after, std::vector<EntryPtr> entries);
  // Announces that a snapshot up to `last` arrived from the leader and is about to replace this
  // node's state. If it returns false, drop the snapshot: it would lose entries, or another one is
  // being installed. After true, the log does not grow and no entries are handed out to apply until
  // restore() or cancel_restore() is called.
  bool begin_restore(EntryId last);
  // Whether the log reaches `last`, which is committed: a snapshot up to there is not needed, and
  // the leader can continue after it.
  bool reaches(EntryId last) const;
  void cancel_restore();
  // The snapshot has durably replaced this node's state, and the log starts after it. For earlier
  // log writes the term and vote still count, so persisted() must still report them.
  void restore(SnapshotMeta snapshot);

  bool has_ready() const;
  Ready take_ready();
  CoreStatus status() const;
  // What this node promises with every append it accepts. Must be persisted for
  // Recovered::defends_ms, but may only replace a longer promise once that has ended.
  uint64_t defends_ms() const;
  // Checks the whole state; for tests and simulations.
  void check_invariants() const;
  // The cheap parts of status(), to be read in every turn of a loop.
  Role role() const;
  Term term() const;
  NodeId leader() const;
  bool leader_ready() const;
  uint32_t lease_ticks_left() const;
  Index commit_index() const;
  // Whether another entry is known to be committed at the index of `id`.
  bool contradicts_committed(EntryId id) const;
  // Of the newest entry in the log.
  UnixMillis last_stamp() const;
  // Leader only: the member has answered within the last election timeout.
  bool recently_active(NodeId member) const;
  // The newest in the log, committed or not, and the index of its entry.
  const Configuration& configuration() const;
  Index configuration_index() const;
  // The first index still in memory.
  Index first_index() const;
  Index last_index() const;
  // From here on, the log's files should be kept for peers that get a snapshot or catch up after
  // it.
  std::optional<Index> needed_from() const;
  // A log write has taken disk_stall_ticks.
  bool disk_stalls() const;
  NodeId transfer_target() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kvorum::raft

// NodeState: the few facts that every thread of a node may read at any time, each an atomic written
// by one stage. What a reply depends on is published before the reply is posted.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/disk.h"
#include "base/duration_histogram.h"
#include "base/feature_level.h"
#include "base/published.h"
#include "base/working_thread.h"
#include "replica/loading.h"
#include "replica/published_time.h"
#include "replica/published_users.h"
#include "state/cache/key_uses.h"
#include "state/key_interest.h"
#include "state/space_budget.h"

namespace kvorum::replica {

// The error for requests that a node cannot answer while it is joining().
inline constexpr std::string_view kStillJoining =
    "TRYAGAIN this node has just joined the cluster and has not received its data yet; nothing was "
    "read, try again or ask another node";

// The error for writes while NodeState::read_only is set.
inline constexpr std::string_view kDamagedReadOnly =
    "READONLY this node's store is damaged, so it only serves reads; save its keys with 'kvorum "
    "salvage', or restore a backup";

// How the Scrubber is asked, and what it has found.
struct ScrubState {
  // Has the store scrubbed at once. The result is there when `answered` reaches the returned
  // number.
  uint64_t request() { return requested.fetch_add(1) + 1; }

  std::atomic<bool> available{false};  // there is a Scrubber
  std::atomic<uint64_t> requested{0};
  std::atomic<uint64_t> answered{0};
  std::atomic<uint64_t> pages_read{0};    // on request
  std::atomic<bool> inconclusive{false};  // of the last answer
  std::atomic<bool> damaged{false};
  std::atomic<uint64_t> intact_unix_s{0};  // when the store was last found intact; 0: not yet
};

// What a member's disk could still take, in the unit of the budget.
struct OwnRoom {
  uint64_t room = 0;
  uint64_t spare = 0;
  // SpaceBudget::used just before the disk was measured; nothing if that was not known yet.
  std::optional<uint64_t> used = {};
  uint64_t lacking = 0;  // the bytes that must be freed before the disk takes writes again
};

// The cluster's space budget as this node has applied it, and the room on its own disk. The numbers
// may be from slightly different moments, so no result of an entry depends on them.
class SpaceState {
 public:
  // For the applier.
  void publish(const std::optional<command::SpaceBudget>& budget) {
    limit_.store(budget ? budget->limit : kUnknown, std::memory_order_relaxed);
    spare_.store(budget ? budget->spare : 0, std::memory_order_relaxed);
    used_.store(budget ? budget->used : 0, std::memory_order_relaxed);
  }
  // Nothing before the first entry of this incarnation is applied.
  std::optional<uint64_t> used() const { return known(used_); }
  // Nothing until then, or if the cluster has no budget.
  std::optional<command::SpaceBudget> budget() const {
    const std::optional<uint64_t> limit = known(limit_);
    if (!limit) return std::nullopt;
    return command::SpaceBudget{used().value_or(0), *limit, spare_.load(std::memory_order_relaxed)};
  }
  bool is_used_up() const {
    const std::optional<command::SpaceBudget> now = budget();
    return now && now->room() == 0;
  }

  // For DiskWatch.
  void measured(const OwnRoom& own) { own_.store(std::make_shared<OwnRoom>(own)); }
  std::optional<OwnRoom> own() const {
    const std::shared_ptr<const OwnRoom> own = own_.load();
    return own ? std::optional(*own) : std::nullopt;
  }

 private:
  static constexpr uint64_t kUnknown = UINT64_MAX;

  static std::optional<uint64_t> known(const std::atomic<uint64_t>& published) {
    const uint64_t number = published.load(std::memory_order_relaxed);
    return number != kUnknown ? std::optional(number) : std::nullopt;
  }

  std::atomic<uint64_t> used_{kUnknown};
  std::atomic<uint64_t> limit_{kUnknown};
  std::atomic<uint64_t> spare_{0};
  Published<OwnRoom> own_;
};

struct NodeState {
  // Written by the applier, after its transaction has committed: a view opened later contains this
  // index.
  std::atomic<uint64_t> applied_index{0};
  std::atomic<uint64_t> applied_stamp{0};
  // Written before the commit instead: no view has anything of a later entry.
  std::atomic<uint64_t> visible_index{0};
  std::atomic<uint64_t> revision{0};
  // Of the MVCC database. Both are 0 until an entry is applied.
  std::atomic<int64_t> etcd_revision{0};
  std::atomic<uint64_t> etcd_bytes{0};
  std::atomic<uint64_t> key_count{0};
  std::atomic<uint64_t> expiring_count{0};  // keys with a deadline
  std::atomic<uint64_t> first_deadline{0};  // 0: no key has one
  std::atomic<uint64_t> changes{0};         // since the start; see Executor::Tally
  std::atomic<uint64_t> expired_keys{0};
  std::atomic<uint64_t> evicted_keys{0};
  std::atomic<bool> has_cache{false};
  std::atomic<bool> caches_need_maintenance{false};  // see command::Caches
  std::atomic<FeatureLevel> feature_level;
  // Grows whenever the users, the shared options or the reporters may have changed.
  std::atomic<uint64_t> shared_version{0};
  PublishedUsers users;
  SpaceState space;
  WorkingThread executing;  // while entries are executed

  std::atomic<uint64_t> store_steps{0};   // see storage::EngineWatch
  std::atomic<uint64_t> backup_steps{0};  // grows while a backup makes progress
  ScrubState scrub;
  std::atomic<uint64_t> audit_dropped{0};  // records
  std::atomic<bool> audit_failing{false};
  // Written by the control loop: the bits of Symptoms.
  std::atomic<uint64_t> symptoms{0};
  // Set by the node at its start. If it is not 0, this node's state is damaged or wrong. It
  // serves no clients until a snapshot that reaches this index has replaced that state.
  std::atomic<uint64_t> rebuild_from{0};
  // About so much is logged meanwhile. The next start has to hold all of it in memory.
  std::atomic<uint64_t> rebuild_log_bytes{std::numeric_limits<uint64_t>::max()};
  // Written by the raft stage: for a while, no leader has had a state to give.
  std::atomic<bool> nobody_rebuilds{false};
  // Set by the node at its start: it serves what is left of a damaged store, and stores nothing.
  std::atomic<bool> read_only{false};
  // Written by the raft stage: members that have committed entries which this node lacks.
  std::atomic<uint64_t> members_with_lost_entries{0};
  // Written by the thread that receives snapshots.
  std::atomic<bool> snapshot_arrives{false};     // or is being verified
  std::atomic<bool> snapshot_lacks_room{false};  // the last one was refused for that reason
  // Written by the raft stage: this node gives up its store (LackOfRoom), because a majority
  // without it has the entries up to this index. 0: it does not.
  std::atomic<uint64_t> store_spared_to{0};
  // Written by the control loop: the size of the store's files, and of the changes that they lack.
  std::atomic<uint64_t> store_file_bytes{0};
  std::atomic<uint64_t> store_dirty_bytes{0};
  std::atomic<uint64_t> reserve_bytes{0};  // see DiskWatch
  // The id of a node that is joining; otherwise 0. Until the applied configuration lists it, its
  // keys and users are not the cluster's. Set by the node at its start, and cleared by the applier.
  std::atomic<uint64_t> joining_id{0};
  bool joining() const { return joining_id.load() != 0; }
  // A node that joins has no level yet, and a read-only node cannot store a higher one.
  bool awaits_level() const {
    return !feature_level.load().is_served() && !joining() && !read_only.load();
  }
  // Set by the node at its start.
  Loading loading;
  // Written by these ports: they are reading their keys for the first time.
  std::atomic<bool> consul_loading{false};
  std::atomic<bool> dns_loading{false};
  // They cannot read their keys until an operator acts.
  std::atomic<bool> consul_cannot_load{false};
  std::atomic<bool> dns_cannot_load{false};
  // See storage::HistoryState. Only for display: the parts of an id may be from different moments.
  std::atomic<uint64_t> history_max_bytes{0};
  std::atomic<uint64_t> history_bytes{0};
  std::atomic<uint64_t> history_floor_revision{0};
  std::atomic<uint32_t> history_floor_change{0};
  std::atomic<uint64_t> history_last_revision{0};
  std::atomic<uint32_t> history_last_change{0};

  // Written by the raft stage. The lease is valid while the monotonic clock is below this; 0: none.
  std::atomic<int64_t> lease_until_ns{0};
  std::atomic<bool> leader{false};
  std::atomic<uint64_t> term{0};
  // `term` while this node leads, otherwise 0. Also 0 during a transfer, because the successor may
  // commit entries before this node hears of its election.
  std::atomic<uint64_t> leads_term{0};
  std::atomic<uint64_t> commit_index{0};
  std::atomic<uint64_t> leader_id{0};  // 0: unknown
  std::atomic<bool> has_peers{false};  // the configuration has another member
  // This node is the only member, leads, and has applied all that a former member may have applied.
  std::atomic<bool> alone{false};
  // The member that must be upgraded before the feature level can rise; 0: none.
  std::atomic<uint64_t> level_held_back_by{0};
  // This node leads, and its own clients are waiting for writes.
  std::atomic<bool> leads_pending_batches{false};
  // The time by which reads judge deadlines.
  PublishedTime cluster_time;
  // The minimum number of other nodes that have an acknowledged write.
  std::atomic<uint64_t> replicas_of_acknowledged{0};
  // At this moment (monotonic), this node had everything that its leader had committed.
  std::atomic<int64_t> up_to_date_ns{0};
  // How long ago that was; nothing if it never was.
  std::optional<Monotonic> staleness(Monotonic now) const {
    const Monotonic then(up_to_date_ns.load());
    if (then.count() == 0) return std::nullopt;
    return now > then ? now - then : Monotonic(0);
  }
  // At this moment, only its work on a large entry kept this node from being up to date
  // (LargeWork).
  std::atomic<int64_t> occupied_ns{0};
  // All the time that large entries have taken. It does not count towards timeouts.
  std::atomic<int64_t> excused_ns{0};

  // Written by the log writer.
  std::atomic<uint64_t> wal_bytes{0};
  std::atomic<uint64_t> wal_segments{0};
  std::atomic<uint64_t> wal_syncs{0};
  std::atomic<uint64_t> wal_appended_bytes{0};  // since the start
  std::atomic<bool> log_blocked{false};         // the disk was full at the last write

  // Written by the log writer: a compaction up to this index waits for an archive or a member; 0:
  // none.
  std::atomic<uint64_t> compaction_postponed{0};
  // Written by the ArchiveFeed: an archive lacks the entries after this index.
  static constexpr uint64_t kNoArchive = std::numeric_limits<uint64_t>::max();
  std::atomic<uint64_t> archived_index{kNoArchive};
  // Set by the node at its start: storage.archive_log_bytes, raft.max_catch_up_bytes.
  std::atomic<uint64_t> archive_log_bytes{0};
  std::atomic<uint64_t> catch_up_log_bytes{std::numeric_limits<uint64_t>::max()};
  // Written by the raft stage: see raft::Core::needed_from(); 0: no member needs the log's files.
  std::atomic<uint64_t> catch_up_index{0};

  // Written by DiskWatch: less than its margin is free. Backups may take more than the data.
  std::atomic<bool> disk_low{false};
  std::atomic<bool> backups_fill_disk{false};
  // Shared, because the thread of the audit log may outlive the node.
  const std::shared_ptr<SpareRoom> spare_room = std::make_shared<SpareRoom>();
  bool refuses_writes() const { return disk_low.load() || log_blocked.load() || read_only.load(); }
  // Also if only the disks of the others are full.
  bool lacks_space() const { return refuses_writes() || space.is_used_up(); }
  // Written by the raft stage: no leader with room goes on accepting data without this node.
  std::atomic<bool> additions_stop{false};
  // Written by the applier: it waits, because a write fits neither the memory nor the disks.
  std::atomic<bool> lacks_headroom{false};
  // Set by LackOfRoom, and cleared by the applier: a majority with room goes on without this node.
  std::atomic<bool> is_spared{false};
  // Written by the raft stage of a leader: the least that another voter lacks; 0: all have room.
  std::atomic<uint64_t> disk_lacking_elsewhere{0};
  // Written by DiskWatch: the pages that a burst of small commands changes could fill the disk.
  std::atomic<bool> disk_tight{false};
  // Written by DiskWatch: what is free beyond storage.min_free_bytes.
  std::atomic<uint64_t> disk_room_bytes{std::numeric_limits<uint64_t>::max()};
  // Written by DiskWatch: the disk was low, and has gained so little that it may soon be again.
  std::atomic<bool> disk_marginal{false};
  bool short_of_disk() const { return disk_tight.load() || disk_low.load(); }

  // Written by the control loop: the size of the store and the log (0: not measured), and the room.
  std::atomic<uint64_t> disk_used_bytes{0};
  std::atomic<uint64_t> disk_free_bytes{0};
  // Written by DiskWatch: the free bytes that are kept for logging removals; less on a small disk.
  std::atomic<uint64_t> disk_floor_bytes{24 << 20};
  // Whether a checkpoint that is held open since the files had this size must be let go.
  bool outgrows_disk(uint64_t used_bytes_before) const {
    const uint64_t used = disk_used_bytes.load();
    if (used_bytes_before == 0 || used <= used_bytes_before) return false;
    return refuses_writes() || used - used_bytes_before > disk_free_bytes.load() / 2;
  }
  // The same for a copy that may be the way out of a full disk: half of the room has gone since.
  bool exhausts_disk(uint64_t used_bytes_before) const {
    return used_bytes_before != 0 &&
           disk_used_bytes.load() > used_bytes_before + disk_free_bytes.load();
  }
  // Lower than the configured limit while the event history is what fills the disk.
  std::atomic<uint64_t> history_bytes_allowed{std::numeric_limits<uint64_t>::max()};

  // See docs/reference/metrics.md. Noted once for a batch, never for each command.
  DurationHistogram commit_times;
  DurationHistogram sync_times;
  DurationHistogram apply_times;
  DurationHistogram delivery_times;

  // Written by the snapshotter.
  std::atomic<uint64_t> checkpoint_index{0};
  std::atomic<uint64_t> checkpoint_unix_s{0};
  std::atomic<uint64_t> checkpoints{0};
  std::atomic<bool> checkpoint_running{false};
  std::atomic<bool> checkpoint_refused{false};  // the last periodic one, for lack of space

  // Set by CONFIG SET: commands and other events that take at least this long are recorded
  // (SLOWLOG, LATENCY). The maximum disables this.
  std::atomic<int64_t> slow_command_ns{std::numeric_limits<int64_t>::max()};
  std::atomic<int64_t> slow_event_ns{std::numeric_limits<int64_t>::max()};

  // The interest of all client loops. It is extended before a subscription is confirmed, so no
  // change after the confirmation is missed.
  command::KeyInterest interest;
  command::KeyUses key_uses;
  // Set by the client loops, and cleared by the raft stage: a client has sent a command, or waits
  // for something that an entry may bring.
  std::atomic<bool> has_active_clients{false};
  // Whether notify-keyspace-events asks for these notices. Set before CONFIG SET is answered.
  std::atomic<bool> notifies_misses{false};
  std::atomic<bool> notifies_new_keys{false};
  std::atomic<bool> notifies_replaced{false};
  std::atomic<bool> notifies_fields{false};
};

}  // namespace kvorum::replica

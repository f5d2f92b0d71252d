// Progress: what a leader knows about one peer, and how it replicates to it. Probe: one append at a
// time until the point where the logs agree is known. Replicate: a pipeline, limited in requests
// and bytes. Snapshot: the peer needs entries that are no longer in memory; nothing is sent until
// snapshot_sent().
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "raft/types.h"

namespace kvorum::raft {

// Appends sent and not yet acknowledged.
class Inflight {
 public:
  bool full(size_t appends_max, size_t bytes_max) const {
    return sent_.size() >= appends_max || bytes_ >= bytes_max;
  }
  void add(Index last, size_t bytes);
  void acknowledge(Index match);
  void clear();
  bool empty() const { return sent_.empty(); }
  size_t appends() const { return sent_.size(); }

 private:
  struct Sent {
    Index last;
    size_t bytes;
  };
  std::deque<Sent> sent_;
  size_t bytes_ = 0;
};

enum class ReplicationState : uint8_t { kProbe, kReplicate, kSnapshot };

struct Progress {
  NodeId id;
  ReplicationState state = ReplicationState::kProbe;
  Index match;              // durable on the peer
  Index next;               // the next entry to send; always above match
  Index sent;               // the last index sent or named to this peer in this term
  Index commit_sent;        // the newest commit index sent
  bool probe_sent = false;  // probing: waiting for an answer or the next heartbeat
  Index probed;             // probing: the last entry sent with the probe; 0 if none
  Inflight inflight;
  uint64_t fed_tick = 0;        // when it was last sent all entries
  bool waits_for_tick = false;  // an append or a commit index was held back
  bool patient = false;         // see AppendReply
  uint32_t recent_appends = 0;  // halved at each tick
  UnixMillis lacks_since = 0;   // see PeerStatus; kept for when the entry has left the memory
  uint64_t acked_round = 0;
  std::optional<uint64_t> acked_tick;  // when acked_round was sent
  uint64_t leased_until_tick = 0;      // it votes for no other node before this tick
  uint64_t since_tick = 0;             // when it became a peer of this leader
  uint64_t contact_tick = 0;           // when it last answered, or since_tick
  // While the peer receives a snapshot or catches up after one, it may need the log's files from
  // this index on. Otherwise 0.
  Index needed_from;
  bool awaits_files = false;  // a LogRead has no answer yet
  Index gone_from_files;      // they lack this entry
  // The end of the latest append or snapshot. Heartbeats name it, also after it has left memory.
  EntryId last_sent;
  uint64_t needs_files_until_tick = 0;  // also while it is not behind
  // Refusals of pipelined appends since `match` last advanced. A peer that cannot apply its backlog
  // discards them again and again, so it only gets one at a time.
  uint32_t setbacks = 0;
  bool is_stalled() const { return setbacks > 1; }

  void probe_from(Index from);
  void replicate();
  // The snapshot will contain at least everything before `first`.
  void await_snapshot(Index first);
  // True if `index` advances the match index.
  bool acknowledge(Index index);
};

}  // namespace kvorum::raft

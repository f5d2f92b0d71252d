// Messages between cores: one struct each, and a variant of all. The envelope carries the sender's
// term.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "raft/types.h"

namespace kvorum::raft {

struct VoteRequest {
  bool pre_vote = false;
  EntryId last{};
  // Set if the leader itself asked for this election. Voters do not defend their leader then.
  bool transfer = false;
};

// A pre-vote is requested and granted in the candidate's current term. A voter in a higher term
// refuses in its own.
struct VoteReply {
  bool pre_vote = false;
  bool granted = false;
};

struct AppendRequest {
  EntryId previous{};
  Index commit{};
  std::vector<EntryPtr> entries{};
  // The leader's newest heartbeat round when this was sent; the reply echoes it. Used for
  // CheckQuorum, ReadIndex and the lease. An append without entries is a heartbeat.
  uint64_t round = 0;
};

struct AppendReply {
  bool accepted = false;
  uint64_t round = 0;
  Index match{};       // accepted: durable here and identical to the leader's log up to this index
  Index rejected{};    // refused: the previous index that did not match
  EntryId conflict{};  // refused: the first index of the conflicting term here, and that term;
                       // term 0 when this log is shorter: then the index after its last entry
  // Accepted: how long the sender will not vote for another node, counted from when it received the
  // round. The leader's lease depends only on these promises.
  uint64_t defends_ms = 0;
  // Accepted: nobody on the sender waits for commits. While appends follow each other closely, it
  // learns the commit index from the next one, or at the next tick.
  bool patient = false;
};

// A follower asks its leader for a read point.
struct ReadIndexRequest {
  uint64_t context = 0;
  bool lease = false;
};
struct ReadIndexReply {
  uint64_t context = 0;
  bool granted = false;
  Index index{};
  // By which the read judges deadlines; 0: unknown. The core neither sets nor uses it.
  uint64_t time = 0;
};

// The leader tells a caught-up voter to start an election immediately.
struct TimeoutNow {};

using Message = std::variant<VoteRequest, VoteReply, AppendRequest, AppendReply, ReadIndexRequest,
                             ReadIndexReply, TimeoutNow>;

struct Envelope {
  NodeId from{};
  NodeId to{};
  Term term{};
  Message message;
};

}  // namespace kvorum::raft

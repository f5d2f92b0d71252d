// Reads: pending linearizable reads (dissertation, 6.4). A read waits until there is a leader. Then
// a follower forwards it to the leader under a number of its own, and the leader confirms its term,
// usually with a round of heartbeats.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "raft/types.h"

namespace kvorum::raft {

struct Read {
  NodeId origin;         // the follower that asked; kNoNode: this node
  uint64_t context = 0;  // the caller's
  bool lease = false;
  uint64_t asked_tick = 0;
};

// Reads that are granted `index` once a quorum has acknowledged `round`.
struct ReadBatch {
  uint64_t round = 0;
  Index index;
  std::vector<Read> reads;
};

struct Reads {
  std::vector<Read> waiting;
  std::deque<ReadBatch> batches;       // leader: ascending rounds
  std::map<uint64_t, Read> forwarded;  // follower: by the number sent to the leader, ascending
  Index granted;                       // follower: the highest index that a read has got
  uint64_t next_number = 0;            // starts at a random value: see CoreOptions::random_seed
};

}  // namespace kvorum::raft

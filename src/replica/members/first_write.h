// Whether a cluster that descends from another one has accepted a client's write. The log decides:
// before the first such write, the leader changes a mark in the configuration. A cluster yields to
// a rival by changing the same mark, so only one of the two can ever be committed.
//
//   mark = "writes " ("none" | "accepted" | "yielded " cluster) ";"
//
// The mark ends raft::Configuration::lineage, where tools of earlier versions ignore it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raft/core.h"

namespace kvorum::replica {

struct WriteMark {
  enum class State : uint8_t {
    kUnknown,  // no mark: the cluster has no ancestor, or was made below the feature level
    kNone,
    kAccepted,
    kYielded,  // it has accepted none, and never will
  };
  State state = State::kUnknown;
  std::string winner = {};  // for kYielded

  static WriteMark of(std::string_view lineage);
  // Returns `lineage` with this mark in place of its own.
  std::string put_on(std::string_view lineage) const;
};

// False if the batch has only what nodes write without a client: subscriber counts, the options
// that a node was started with, the results of health checks, agents' heartbeats, and the etcd
// port's own writes.
bool has_client_write(std::string_view batch);

// For the leader: whether it may propose a client's write now. Changes the mark if necessary.
bool admit_client_write(raft::Core& core, UnixMillis now);
// The same for a batch of any content.
bool admit_batch(raft::Core& core, std::string_view batch, UnixMillis now);

}  // namespace kvorum::replica

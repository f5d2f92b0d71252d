// Rules about configurations: who votes, which changes are allowed and in which steps, and the
// configurations in the log. A configuration takes effect as soon as its entry is in the log, and
// ends when that entry is truncated (dissertation, 4.1).
#pragma once

#include <vector>

#include "base/result.h"
#include "raft/types.h"

namespace kvorum::raft {

bool contains(const std::vector<NodeId>& ids, NodeId id);
// Null when `id` is not among them.
const Member* find_member(const std::vector<Member>& members, NodeId id);
// In the incoming or the outgoing half.
bool is_voter(const Configuration& configuration, NodeId id);
bool is_member(const Configuration& configuration, NodeId id);
bool is_replica(const Configuration& configuration, NodeId id);
bool is_joint(const Configuration& configuration);
// True if `id` forms a quorum alone.
bool is_sole_voter(const Configuration& configuration, NodeId id);
// All members except `self`, ascending.
std::vector<NodeId> others(const Configuration& configuration, NodeId self);
// Sorted by id, without duplicates.
Configuration normalised(Configuration configuration);

// Checks what must hold for every configuration that a leader appends, including a joint one.
// `configuration` must be normalised.
Status check_configuration(const Configuration& configuration);

// The configuration to append for a change from `current` to `target`: the target itself if at most
// one voter changes (dissertation, 4.2), otherwise the joint one. Fails with the reason if the
// change is not allowed. Removed nodes are refused; `target.removed` is ignored.
Result<Configuration> first_step(const Configuration& current, Configuration target);
// The configuration that follows a committed joint one.
Configuration leave_joint(Configuration joint);

class ConfigurationHistory {
 public:
  explicit ConfigurationHistory(Configuration base) : steps_{{Index{}, std::move(base)}} {}

  const Configuration& current() const { return steps_.back().configuration; }
  const Configuration& committed() const { return steps_.front().configuration; }
  Index current_index() const { return steps_.back().index; }

  // In the current configuration or in one it may still roll back to.
  bool has_voter(NodeId id) const;

  void append(Index index, Configuration configuration);
  // True if the current configuration changed.
  bool truncate_from(Index index);
  // Forgets the configurations that can no longer come back: those before the newest one at or
  // before `index`.
  void commit_to(Index index);
  void reset(Index index, Configuration configuration);

 private:
  struct Step {
    Index index;
    Configuration configuration;
  };
  std::vector<Step> steps_;  // never empty, ascending; the first one is committed
};

}  // namespace kvorum::raft

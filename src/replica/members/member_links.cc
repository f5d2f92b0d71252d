#include "replica/members/member_links.h"

#include <utility>

#include "base/check.h"
#include "raft/configuration.h"
#include "replica/members/feature_levels.h"

namespace kvorum::replica {

MemberLinks::MemberLinks(const raft::Core& core, NodeState& state, PeerGateway& peers)
    : core_(core),
      state_(state),
      peers_(peers),
      self_(core.status().id),
      committed_members_(core.configuration().members),
      member_(raft::find_member(committed_members_, self_) != nullptr),
      member_since_(core.configuration_index()) {}

void MemberLinks::committed(const raft::Entry& entry) {
  raft::Configuration configuration;
  if (!raft::decode(entry.data, configuration)) return;
  committed_members_ = configuration.members;
  stale_ = true;
  // This entry is being replayed: the log had a newer configuration when this node started.
  if (entry.id.index < member_since_) return;
  const bool member = raft::find_member(configuration.members, self_) != nullptr;
  if (!std::exchange(member_, member) || member) return;
  removed_ = true;
  peers_.removed();
}

// Links exist to the members of the newest configuration. Members that it removes stay linked until
// it is committed, because a leader that removes itself must learn of the commit.
void MemberLinks::update() {
  const raft::Configuration& newest = core_.configuration();
  if (known_configuration_ == newest && !stale_) return;
  if (Status s = check_feature_level(newest.level, "this node's cluster"); !s) {
    die(s.error().message);
  }
  known_configuration_ = newest;
  stale_ = false;
  const bool alone = newest.members.size() <= 1;
  state_.has_peers.store(!alone, std::memory_order_relaxed);
  state_.replicas_of_acknowledged.store(newest.voters.size() / 2, std::memory_order_relaxed);
  std::vector<raft::Member> linked = newest.members;
  for (const raft::Member& member : committed_members_) {
    if (raft::find_member(newest.members, member.id) == nullptr) linked.push_back(member);
  }
  peers_.members_changed(linked);
}

}  // namespace kvorum::replica

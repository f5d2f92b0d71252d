#include "server/topology/topology.h"

#include <fmt/format.h>

#include <algorithm>

namespace kvorum::server {

const Topology::Member* Topology::find(raft::NodeId id) const {
  const auto found = std::ranges::find(members, id, &Member::id);
  return found == members.end() ? nullptr : &*found;
}

std::vector<const Topology::Member*> Topology::replicas() const {
  std::vector<const Member*> found;
  for (const Member& member : members) {
    if (member.id != leader && !member.distant) found.push_back(&member);
  }
  return found;
}

std::vector<const Topology::Member*> Topology::live_replicas() const {
  std::vector<const Member*> found = replicas();
  std::erase_if(found, [](const Member* member) { return member->down; });
  return found;
}

std::string member_name(std::string_view cluster, raft::NodeId id) {
  return fmt::format("{:016x}{:.24}", id.value(), cluster);
}

}  // namespace kvorum::server

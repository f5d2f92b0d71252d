#include "raft/configuration.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "base/feature_level.h"

namespace kvorum::raft {
namespace {

void sort_unique(std::vector<NodeId>& ids) {
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
}

size_t voters_changed(const Configuration& from, const Configuration& to) {
  std::vector<NodeId> changed;
  std::set_symmetric_difference(from.voters.begin(), from.voters.end(), to.voters.begin(),
                                to.voters.end(), std::back_inserter(changed));
  return changed.size();
}

// Records every member of `from` that is not in `to` as removed.
void remember_removed(const std::vector<Member>& from, Configuration& to) {
  for (const Member& member : from) {
    if (!is_member(to, member.id)) to.removed.push_back(member.id);
  }
  const size_t too_many = to.removed.size() - std::min(to.removed.size(), kRemovedRemembered);
  to.removed.erase(to.removed.begin(), to.removed.begin() + static_cast<ptrdiff_t>(too_many));
}

// Checks that do not depend on the current configuration.
Status check_target(const Configuration& target) {
  if (!target.outgoing.empty()) return fail("a target configuration must not be joint");
  if (Status status = check_configuration(target); !status) return status;
  for (const Member& member : target.members) {
    if (contains(target.removed, member.id)) return fail("node {} was removed", member.id);
  }
  return ok();
}

}  // namespace

bool contains(const std::vector<NodeId>& ids, NodeId id) {
  return std::find(ids.begin(), ids.end(), id) != ids.end();
}

const Member* find_member(const std::vector<Member>& members, NodeId id) {
  auto it = std::find_if(members.begin(), members.end(),
                         [&](const Member& member) { return member.id == id; });
  return it == members.end() ? nullptr : &*it;
}

bool is_voter(const Configuration& configuration, NodeId id) {
  return contains(configuration.voters, id) || contains(configuration.outgoing, id);
}

bool is_member(const Configuration& configuration, NodeId id) {
  return is_voter(configuration, id) || contains(configuration.learners, id);
}

bool is_replica(const Configuration& configuration, NodeId id) {
  const Member* member = find_member(configuration.members, id);
  return member != nullptr && member->replica && !is_voter(configuration, id);
}

bool is_joint(const Configuration& configuration) {
  return !configuration.outgoing.empty();
}

bool is_sole_voter(const Configuration& configuration, NodeId id) {
  return configuration.voters.size() == 1 && configuration.voters[0] == id &&
         configuration.outgoing.empty();
}

std::vector<NodeId> others(const Configuration& configuration, NodeId self) {
  std::vector<NodeId> ids = configuration.voters;
  ids.insert(ids.end(), configuration.outgoing.begin(), configuration.outgoing.end());
  ids.insert(ids.end(), configuration.learners.begin(), configuration.learners.end());
  sort_unique(ids);
  std::erase(ids, self);
  return ids;
}

Configuration normalised(Configuration configuration) {
  sort_unique(configuration.voters);
  sort_unique(configuration.outgoing);
  sort_unique(configuration.learners);
  std::sort(configuration.members.begin(), configuration.members.end());
  configuration.members.erase(
      std::unique(configuration.members.begin(), configuration.members.end()),
      configuration.members.end());
  return configuration;
}

Status check_configuration(const Configuration& configuration) {
  const std::vector<Member>& members = configuration.members;
  if (configuration.voters.empty()) return fail("the last voter can't be removed");
  if (configuration.has_ancestry() && !configuration.level.has_lineage()) {
    return fail("the feature level is too low for a lineage");
  }
  for (const auto* ids :
       {&configuration.voters, &configuration.outgoing, &configuration.learners}) {
    for (NodeId id : *ids) {
      if (id == kNoNode) return fail("0 is not a node id");
      if (find_member(members, id) == nullptr) return fail("node {} has no address", id);
    }
  }
  for (NodeId id : configuration.learners) {
    if (contains(configuration.voters, id)) {
      return fail("node {} can't be both voter and learner", id);
    }
  }
  for (size_t i = 0; i < members.size(); ++i) {
    const NodeId id = members[i].id;
    if (i > 0 && members[i - 1].id == id) return fail("node {} has two addresses", id);
    if (!is_member(configuration, id)) return fail("node {} is neither voter nor learner", id);
    if (members[i].replica && contains(configuration.voters, id)) {
      return fail("node {} can't be both voter and replica", id);
    }
    if (members[i].has_place() && !configuration.level.has_sites()) {
      return fail("replicas and sites need feature level {}", kSites);
    }
  }
  return ok();
}

Result<Configuration> first_step(const Configuration& current, Configuration target) {
  target = normalised(std::move(target));
  target.removed = current.removed;
  if (Status status = check_target(target); !status) return tl::unexpected(status.error());
  if (is_joint(current)) return fail("another membership change is under way");
  if (target.level < current.level) return fail("the feature level never falls");
  if (target == current) return fail("the configuration is already in effect");
  for (NodeId id : target.voters) {
    if (!is_member(current, id)) return fail("node {} must be a learner first", id);
  }
  if (voters_changed(current, target) <= 1) {
    remember_removed(current.members, target);
    return target;
  }
  Configuration joint = target;
  joint.outgoing = current.voters;
  for (const Member& member : current.members) {
    if (is_voter(joint, member.id) && find_member(target.members, member.id) == nullptr) {
      joint.members.push_back(member);
    }
  }
  remember_removed(current.members, joint);
  return normalised(std::move(joint));
}

Configuration leave_joint(Configuration joint) {
  joint.outgoing.clear();
  remember_removed(joint.members, joint);
  std::erase_if(joint.members, [&](const Member& member) { return !is_member(joint, member.id); });
  return joint;
}

bool ConfigurationHistory::has_voter(NodeId id) const {
  return std::any_of(steps_.begin(), steps_.end(),
                     [&](const Step& step) { return is_voter(step.configuration, id); });
}

void ConfigurationHistory::append(Index index, Configuration configuration) {
  CHECK(index > current_index(), "configuration at {} after {}", index, current_index());
  steps_.push_back({index, std::move(configuration)});
}

bool ConfigurationHistory::truncate_from(Index index) {
  bool changed = false;
  while (steps_.size() > 1 && steps_.back().index >= index) {
    steps_.pop_back();
    changed = true;
  }
  return changed;
}

void ConfigurationHistory::commit_to(Index index) {
  size_t settled = 0;
  while (settled + 1 < steps_.size() && steps_[settled + 1].index <= index) ++settled;
  steps_.erase(steps_.begin(), steps_.begin() + static_cast<ptrdiff_t>(settled));
}

void ConfigurationHistory::reset(Index index, Configuration configuration) {
  steps_.clear();
  steps_.push_back({index, std::move(configuration)});
}

}  // namespace kvorum::raft

#include <algorithm>
#include <utility>

#include "storage/store/store.h"

namespace kvorum::storage {

const Proposer* find_proposer(std::span<const Proposer> proposers, raft::NodeId node) {
  auto found = std::ranges::lower_bound(proposers, node, {}, &Proposer::node);
  return found != proposers.end() && found->node == node ? &*found : nullptr;
}

void AppliedState::set_proposer(const Proposer& proposer) {
  auto place = std::ranges::lower_bound(proposers, proposer.node, {}, &Proposer::node);
  if (place != proposers.end() && place->node == proposer.node) {
    *place = proposer;
    return;
  }
  proposers.insert(place, proposer);
  if (proposers.size() > kProposersMax) {
    // A member that was forgotten could not write until it restarts.
    const auto rank = [this](const Proposer& each) {
      const bool member =
          configuration->level.has_sites() &&
          std::ranges::count(configuration->members, each.node, &raft::Member::id) > 0;
      return std::pair(member, each.index);
    };
    proposers.erase(std::ranges::min_element(proposers, {}, rank));
  }
}

}  // namespace kvorum::storage

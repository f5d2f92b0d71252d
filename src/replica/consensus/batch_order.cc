#include "replica/consensus/batch_order.h"

#include <algorithm>

namespace kvorum::replica {

namespace {

// Limit for the early batches of all nodes together. A batch beyond it is refused, and sent again.
// A long one counts as half of it, so that it can be held at all.
constexpr size_t kHeldBytesMax = size_t{64} << 20;

}  // namespace

void BatchOrder::begin_term(raft::Term term) {
  term_ = term;
  nodes_.clear();
  held_bytes_ = 0;
}

void BatchOrder::executed(raft::EntryId last, std::vector<storage::Proposer> proposers) {
  executed_term_ = last.term;
  executed_ = std::move(proposers);
  for (auto& [node, proposals] : nodes_) {
    auto& in_log = proposals.in_log;
    while (!in_log.empty() && in_log.front().second <= last.index) in_log.pop_front();
  }
}

bool BatchOrder::has_unexecuted() const {
  return std::ranges::any_of(nodes_, [](const auto& node) { return !node.second.in_log.empty(); });
}

Turn BatchOrder::turn_of(const command::BatchIdentity& identity) const {
  if (!known()) return Turn::kOutOfOrder;
  Place last;
  const storage::Proposer* executed = storage::find_proposer(executed_, identity.node);
  if (executed != nullptr) last = {executed->incarnation, executed->sequence};
  auto node = nodes_.find(identity.node);
  if (node != nodes_.end() && !node->second.in_log.empty()) last = node->second.in_log.back().first;
  const Place place(identity.incarnation, identity.sequence);
  if (place <= last) return Turn::kKnown;
  const uint64_t before = identity.incarnation == last.first ? last.second : 0;
  return identity.sequence == before + 1 ? Turn::kNow : Turn::kOutOfOrder;
}

void BatchOrder::proposed(const command::BatchIdentity& identity, raft::Index index) {
  nodes_[identity.node].in_log.push_back({{identity.incarnation, identity.sequence}, index});
}

bool BatchOrder::hold(const command::BatchIdentity& identity, std::string data) {
  auto& held = nodes_[identity.node].held;
  const Place place(identity.incarnation, identity.sequence);
  if (held.contains(place)) return true;
  if (held_bytes_ + std::min(data.size(), kHeldBytesMax / 2) > kHeldBytesMax) return false;
  held_bytes_ += data.size();
  held.emplace(place, std::move(data));
  return true;
}

void BatchOrder::release(const Propose& propose) {
  if (held_bytes_ == 0 || !known()) return;
  for (auto& [node, proposals] : nodes_) {
    if (!release(node, proposals, propose)) return;
  }
}

bool BatchOrder::release(raft::NodeId node, Proposals& proposals, const Propose& propose) {
  for (auto next = proposals.held.begin(); next != proposals.held.end();) {
    auto& [place, data] = *next;
    const size_t bytes = data.size();
    const command::BatchIdentity identity{node, place.first, place.second};
    const Turn turn = turn_of(identity);
    if (turn == Turn::kOutOfOrder) {
      // If the node has restarted, the missing batch never comes.
      next = proposals.held.upper_bound({place.first, UINT64_MAX});
      continue;
    }
    if (turn == Turn::kNow && !propose(identity, data)) return false;
    held_bytes_ -= bytes;
    next = proposals.held.erase(next);
  }
  return true;
}

}  // namespace kvorum::replica

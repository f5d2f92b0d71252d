#include "replica/members/address_book.h"

#include <algorithm>
#include <utility>

#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

// After this many looks without news, only one in this many begins a search.
constexpr uint64_t kEagerLooks = 10;
// Other nodes cause these, so they have limits.
constexpr size_t kStrangersMax = 64;
constexpr size_t kLeadsMax = 256;

}  // namespace

AddressBook::AddressBook(raft::Member self, std::vector<std::string> listed)
    : self_(std::move(self)), listed_(std::move(listed)) {}

void AddressBook::configure(std::vector<raft::Member> members) {
  if (members == members_) return;
  // A node that is joining receives configurations from before its leader was a member.
  if (raft::find_member(members, self_.id) != nullptr) strangers_.clear();
  for (const raft::Member& member : members) {
    strangers_.erase(member.id);
    const raft::Member* before = raft::find_member(members_, member.id);
    if (before == nullptr || before->peer_address == member.peer_address) continue;
    if (member.peer_address.empty()) {
      found_.try_emplace(member.id, before->peer_address);
    } else {
      found_.erase(member.id);
    }
  }
  members_ = std::move(members);
  std::erase_if(found_, [this](const auto& found) {
    return raft::find_member(members_, found.first) == nullptr && !strangers_.contains(found.first);
  });
  looks_without_news_ = 0;
}

void AddressBook::set_linked(raft::NodeId node, bool up) {
  if (up) {
    linked_.insert(node);
  } else if (linked_.erase(node) != 0) {
    told_.erase(node);
    looks_without_news_ = 0;
  }
}

bool AddressBook::heard_from_stranger(raft::NodeId node) {
  if (raft::find_member(members_, node) != nullptr || strangers_.size() >= kStrangersMax ||
      !strangers_.insert(node).second) {
    return false;
  }
  looks_without_news_ = 0;
  return true;
}

void AddressBook::told(raft::NodeId node, std::string address) {
  if (is_linked(node) || address == address_of(node) || to_ask_.size() >= kLeadsMax) return;
  if (std::ranges::find(to_ask_, address) == to_ask_.end()) to_ask_.push_front(std::move(address));
  looks_without_news_ = 0;
}

void AddressBook::doubt(raft::NodeId node) {
  if (found_.erase(node) != 0) looks_without_news_ = 0;
}

bool AddressBook::needs_search(bool knows_leader) const {
  // Others may be unable to dial this node, even if it reaches all of them.
  const raft::Member* self = raft::find_member(members_, self_.id);
  if (self == nullptr || self->peer_address != self_.peer_address || !knows_leader) return true;
  const auto linked = [this](raft::NodeId node) { return is_linked(node); };
  const auto in_touch = [this](raft::NodeId node) {
    return node == self_.id || (is_linked(node) && told_.contains(node));
  };
  return !std::ranges::all_of(members_, in_touch, &raft::Member::id) ||
         !std::ranges::all_of(strangers_, linked);
}

bool AddressBook::begin_search(bool knows_leader) {
  if (std::exchange(has_searched_, true) && !needs_search(knows_leader)) {
    looks_without_news_ = 0;
    return false;
  }
  const uint64_t looks = looks_without_news_++;
  if (looks >= kEagerLooks && looks % kEagerLooks != 0) return false;
  asked_ = {"", self_.peer_address};
  met_.clear();
  // Linked members answer at once. The addresses in use precede their alternatives, so that a
  // member that has two is not moved back and forth.
  for (const bool up : {true, false}) {
    for (const raft::Member& link : links()) {
      if (is_linked(link.id) == up) to_ask_.push_back(link.peer_address);
    }
  }
  for (const raft::Member& member : members_) to_ask_.push_back(member.peer_address);
  to_ask_.insert(to_ask_.end(), listed_.begin(), listed_.end());
  return true;
}

std::optional<std::string> AddressBook::next_address() {
  while (!to_ask_.empty()) {
    std::string address = std::move(to_ask_.front());
    to_ask_.pop_front();
    if (asked_.insert(address).second) return address;
  }
  return std::nullopt;
}

void AddressBook::met(const std::string& address, raft::NodeId node,
                      const std::vector<raft::Member>& links) {
  const bool wanted = raft::find_member(members_, node) != nullptr || strangers_.contains(node);
  if (wanted) told_.insert(node);
  if (met_.insert(node).second && wanted && !is_linked(node)) found_[node] = address;
  for (const raft::Member& link : links) {
    if (is_linked(link.id) || asked_.size() + to_ask_.size() >= kLeadsMax) continue;
    to_ask_.push_back(link.peer_address);
  }
}

std::string AddressBook::address_of(raft::NodeId node) const {
  if (const auto found = found_.find(node); found != found_.end()) return found->second;
  const raft::Member* member = raft::find_member(members_, node);
  return member == nullptr ? std::string() : member->peer_address;
}

std::vector<raft::Member> AddressBook::links() const {
  std::vector<raft::Member> links = members_;
  for (raft::Member& link : links) {
    link.peer_address = link.id == self_.id ? self_.peer_address : address_of(link.id);
    // This node's predecessor, or a member that it has swapped addresses with.
    if (link.id != self_.id && link.peer_address == self_.peer_address) link.peer_address.clear();
  }
  for (const raft::NodeId stranger : strangers_) {
    if (found_.contains(stranger)) links.push_back({stranger, address_of(stranger), ""});
  }
  return links;
}

}  // namespace kvorum::replica

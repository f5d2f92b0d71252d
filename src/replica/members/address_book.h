// AddressBook: where this node dials each member. That is the address in the configuration, unless
// the member was found at another one. The configuration can only change while a majority is
// linked, so members that have moved must find each other without it. Pure.
//
// While a member is missing, the node searches: it asks who is at every address it has heard of,
// and tells each node that it meets its own address. An address that somebody else reports is only
// a lead. It is dialled once the member has answered there, and never instead of a link that is up.
// A linked member counts as missing until it was told, because it may have an older configuration.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/types.h"

namespace kvorum::replica {

class AddressBook {
 public:
  // `listed` are the addresses in raft.join.
  AddressBook(raft::Member self, std::vector<std::string> listed);

  // The members in the configuration, including this node if it is one.
  void configure(std::vector<raft::Member> members);
  void set_linked(raft::NodeId node, bool up);
  // A message arrived from a node that is not in the configuration: it was added while this node
  // was away, or this node is joining. Returns whether that is news.
  bool heard_from_stranger(raft::NodeId node);
  // A node that searches has told its address.
  void told(raft::NodeId node, std::string address);

  // A new connection to the member has failed. The name at which it was found may stand for another
  // machine by now, although the link is still up.
  void doubt(raft::NodeId node);

  // Call this regularly. Begins a search and returns true if one is due. Searches become rarer
  // while nothing changes.
  bool begin_search(bool knows_leader);
  // The next address to ask; nothing at the end of the search.
  std::optional<std::string> next_address();
  // A node of this cluster has answered at `address`, with its own links.
  void met(const std::string& address, raft::NodeId node, const std::vector<raft::Member>& links);

  const std::vector<raft::Member>& members() const { return members_; }
  // The nodes to keep links to, at the addresses to dial.
  std::vector<raft::Member> links() const;
  bool is_linked(raft::NodeId node) const { return node == self_.id || linked_.contains(node); }

 private:
  // Empty if it is unknown.
  std::string address_of(raft::NodeId node) const;
  bool needs_search(bool knows_leader) const;

  const raft::Member self_;
  const std::vector<std::string> listed_;
  std::vector<raft::Member> members_;
  std::set<raft::NodeId> strangers_;
  std::set<raft::NodeId> linked_;
  std::set<raft::NodeId> told_;  // have heard this node's address since their link was last lost
  std::map<raft::NodeId, std::string> found_;  // overrides the configuration
  uint64_t looks_without_news_ = 0;
  bool has_searched_ = false;

  // The current search. Leads that arrive after its end wait for the next one.
  std::deque<std::string> to_ask_;
  std::set<std::string> asked_;
  std::set<raft::NodeId> met_;
};

}  // namespace kvorum::replica

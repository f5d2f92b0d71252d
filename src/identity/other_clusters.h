// OtherClusters: the part of identity::Core that decides which side stops when nodes of two
// clusters meet. README.md has the rules. Its questions:
//
//   "lineage" claim use       the node's own Claim. `use` is the id of a member that the asker has
//                             or had at this address, or "listed" (in its raft.join), or "-"
//   "given-up" cluster why    OK. Another member of the cluster has been told to stop
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "identity/context.h"
#include "identity/promises.h"
#include "identity/rivals.h"

namespace kvorum::identity {

// A node of another cluster that has passed the handshake, and wants its member `to` here.
struct Dialler {
  std::string cluster;
  raft::NodeId from;
  raft::NodeId to;
};
struct Rejection {
  bool is_final = false;  // the dialler must pass `why` to Core::turned_away()
  std::string why;
};

// Whether this reason for a stop says that another cluster has replaced the node's.
bool says_given_up(std::string_view why);

class OtherClusters {
 public:
  OtherClusters(Context& context, Promises& promises) : context_(context), promises_(promises) {}

  // Probes the listed addresses, and those of members that are silent or were given up, to learn
  // which cluster answers there.
  void look();
  void compare_at(const std::string& address);
  Answer answer(const Words& words);
  std::optional<Rejection> dialled_by(const Dialler& dialler);
  void turned_away(const std::string& why);
  // RAFT TAKEOVER YIELD.
  void yield(Ticket ticket, const TakeoverRequest& request);
  std::vector<std::string> rivals() const;
  // True while a node that has just founded a cluster gives an older one time to reach it.
  bool listens_for_members() const;

 private:
  struct Probe {
    bool open = false;
    Monotonic began{0};
  };

  void compare(const Claim& claim, std::string_view use);
  void met_descendant(const Claim& claim);
  void probe(const std::string& address, Monotonic period);
  void give_up(const std::string& why);
  void stop_given_up(const std::string& why);
  void yield_address(const Lineage& other, raft::NodeId member);

  Context& context_;
  Promises& promises_;
  Rivals rivals_{context_};
  std::map<std::string, Probe> probes_;  // by address
};

}  // namespace kvorum::identity

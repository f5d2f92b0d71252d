// Joiner: the part of identity::Core that searches for missing members, makes this node join,
// tells the cluster what its configuration lacks about this node, and carries out RAFT ADD.
#pragma once

#include <set>
#include <string>

#include "identity/context.h"
#include "identity/other_clusters.h"

namespace kvorum::identity {

class Joiner {
 public:
  Joiner(Context& context, OtherClusters& others) : context_(context), others_(others) {}

  void look();
  // A link is new, so a request may have been lost.
  void linked();
  void add(const std::string& address, const Context::Next& done);
  // Distinguishes this process from one on a copy of its data folder.
  std::string instance() const;

 private:
  const raft::Member* own_entry() const;
  void check_not_a_copy(const std::string& address);
  void begin_search();
  void search();
  void met(const std::string& address, const Answer& answer);
  void other_cluster_at(const std::string& address, const std::string& cluster);
  void ask_to_be_added(const std::string& address, FeatureLevel level);
  void not_added_at(const std::string& address, const QuestionError& why);
  void pass_over(const std::string& address, const std::string& why);
  void warn(const std::string& address, const std::string& why);
  void end_look();
  void correct_configuration(const raft::Member& entry);
  void check_own_address();
  void announce_addresses();
  void announce(replica::AdminRequest request, const std::string& news);

  Context& context_;
  OtherClusters& others_;
  bool looks_ = false;
  bool look_due_ = false;
  bool joins_ = false;  // the nodes that this search meets are asked to add this one
  bool change_under_way_ = false;
  size_t questions_open_ = 0;       // about this node's new address
  std::set<std::string> warnings_;  // not to be repeated
  // A node that was once told that it is a member never asks again. If it is no longer one, it was
  // removed.
  bool told_to_be_member_ = false;
  bool looked_elsewhere_ = false;
};

}  // namespace kvorum::identity

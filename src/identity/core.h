// Core: who a node is, and which cluster it founds, joins, takes over or gives up, as a state
// machine without clocks, threads, files or sockets. It lives for one run of a node. The host calls
// one function at a time, and then carries out take_actions() and follows links().
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "identity/actions.h"
#include "identity/context.h"
#include "identity/first_start.h"
#include "identity/joiner.h"
#include "identity/other_clusters.h"
#include "identity/promises.h"
#include "identity/takeover.h"

namespace kvorum::identity {

class Core {
 public:
  Core(Options options, Stored stored);
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  // Call this at the start, and before each of the next five functions.
  void observe(Facts facts);
  // Call this at least twice a second.
  void look();
  // A question at the peer port (questions.h).
  void question(Ticket ticket, const Words& words);
  // RAFT ADD and RAFT TAKEOVER.
  void add_member(Ticket ticket, const std::string& address);
  void take_over(Ticket ticket, TakeoverRequest request);
  // A node that this one has dialled has refused it with -REMOVED.
  void turned_away(const std::string& why) { others_.turned_away(why); }

  // The outcome of an Ask, a Change or a Save.
  void finished(Ticket ticket, const Answer& outcome) { context_.finished(ticket, outcome); }
  void set_trust(Trust trust) { context_.trust = trust; }
  // The next look tells the cluster.
  void set_client_address(std::string address) {
    context_.options.self.client_address = std::move(address);
  }
  // See replica::PeerGateway.
  void members_changed(std::vector<raft::Member> members);
  void removed() { context_.leave("this node was removed from the cluster"); }
  void set_linked(raft::NodeId node, bool up);
  void snapshot_failed(raft::NodeId node) { context_.book.doubt(node); }
  // A message has arrived from a node that is not among the members.
  void heard_from_stranger(raft::NodeId node);
  // Nothing if the usual refusal for another cluster applies.
  std::optional<Rejection> dialled_by(const Dialler& dialler);

  std::vector<Action> take_actions() { return context_.take_actions(); }
  // The nodes to keep links to, at the addresses to dial.
  std::vector<raft::Member> links() const { return context_.book.links(); }
  bool is_linked(raft::NodeId node) const { return context_.book.is_linked(node); }
  // While this holds, the node must not begin to serve clients, and no node may join it.
  bool holds_back() const;
  bool is_stopping() const { return context_.phase == Context::Phase::kStopping; }
  const Lineage& lineage() const { return context_.lineage(); }
  // The ids of the clusters that serve beside this one until an operator decides.
  std::vector<std::string> rivals() const { return others_.rivals(); }
  FirstStart& first_start() { return first_start_; }

 private:
  bool is_empty() const { return !context_.stored.identity; }
  Answer describe(const Words& words);
  void change_on_request(const Words& words, const Context::Next& done);

  Context context_;
  FirstStart first_start_{context_};
  Promises promises_{context_};
  OtherClusters others_{context_, promises_};
  Joiner joiner_{context_, others_};
  Takeover takeover_{context_, promises_};
};

// What a leader tells a dialler of its cluster that is not a member.
std::string not_a_member(raft::NodeId dialler);

}  // namespace kvorum::identity

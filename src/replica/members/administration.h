// Administration: changes of the cluster that somebody waits for: adding, promoting, demoting,
// removing and moving members, and transferring leadership. A node that is not the leader asks the
// leader. Owned and called by the raft stage; uses the core that it is given. administration.cc
// sees a request through, and member_changes.cc decides what the leader does for it.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <variant>

#include "peer/messages.h"
#include "raft/core.h"
#include "replica/members/admin_request.h"
#include "replica/members/feature_levels.h"
#include "replica/members/membership.h"
#include "replica/members/state_check.h"

namespace kvorum::replica {

// Called at the end: `text` is the answer, or a complete error message.
using AdminDone = std::function<void(bool ok, std::string text)>;

// The error for a request that was checked against users which have changed since. A client of this
// node gets it once the node has newer ones, so that the request can be checked again.
inline constexpr std::string_view kUsersOutdated = "OUTDATED the users have changed";

// Returns whether the request changes nothing. Such a question is answered soon or not at all.
inline bool is_question(const AdminRequest& request) {
  return std::holds_alternative<DescribeMembers>(request);
}

// The answer to "add" for a node that was a member and was removed. It can't become a member again,
// however late or often it asks.
std::string removed_before(raft::NodeId id);

class Administration {
 public:
  // Sends a request to the leader, or a note to another member.
  using Ask = std::function<void(raft::NodeId leader, peer::Request request)>;

  Administration(raft::Core& core, Ask ask, StateCheck::Accuse accuse);

  // `forward`: the request came from a client of this node, so it may be sent on to the leader.
  // A request without `users_version` is a node's own, and needs no permission.
  void begin(AdminRequest request, bool forward, uint64_t deadline_tick, AdminDone done,
             std::optional<uint64_t> users_version = {});
  void answered(const peer::Answer& answer);
  // The link to this node is new. Requests and answers may have been lost with the old link.
  void linked(raft::NodeId node);
  void reported(raft::NodeId from, const AdminWords& report);
  // Called at every tick. Now and then it tells the leader, in a note:
  //   note = "disk-use" <used bytes> <free bytes> [<bits of the symptoms>]
  void know_vitals(Vitals own, uint64_t tick);
  // This node has the hash of its state at a check (see StateCheck). Without a hash, it cannot take
  // part because of a checkpoint.
  void checked_here(raft::Index index, std::optional<uint64_t> hash, std::string next);
  void set_check_interval(uint64_t ticks) { check_.set_interval(ticks); }
  // Must be called for every committed entry, in order.
  void committed(raft::EntryId id);
  // See FeatureLevels.
  void hold_feature_level(bool hold) { levels_.hold(hold); }
  raft::NodeId level_held_back_by() const { return level_held_back_by_; }
  // Called before advance(). `newest`: this node leads, and its log has no later change to them.
  void know_users(uint64_t version, bool newest) {
    users_version_ = version;
    has_newest_users_ = newest;
  }
  // Continues pending changes. `now` is the cluster time, which stamps entries.
  void advance(uint64_t tick, UnixMillis now);

 private:
  struct Change {
    AdminRequest request;
    bool forward = false;
    uint64_t deadline_tick = 0;
    AdminDone done;
    std::optional<uint64_t> users_version;
    bool outdated = false;  // the leader has newer users than that
    // What it waits for: a committed entry, a leader's answer, or the end of a transfer.
    std::optional<raft::EntryId> proposed;
    bool joint = false;                      // `proposed` is only the first of two steps
    bool leaving_joint = false;              // the first step is committed
    std::optional<uint64_t> roll_call_tick;  // since when it waits for voters to answer
    uint64_t asked = 0;
    raft::NodeId asked_whom;
    bool transferring = false;
    uint32_t failed_transfers = 0;
    uint64_t check = 0;       // the pass of StateCheck to wait for
    std::string why_not_yet;  // why it could not be started yet
  };
  // How a change ended.
  struct End {
    bool ok = false;
    std::string text;
  };

  bool handed_over(const Change& change) const;
  std::optional<End> go_on(Change& change);
  // Called while this node leads. Returns nothing if the change has not ended yet.
  std::optional<End> start(Change& change, const AddMember& request);
  std::optional<End> start(Change& change, const MoveMember& request);
  std::optional<End> start(Change& change, const PromoteMember& request);
  std::optional<End> start(Change& change, const DemoteMember& request);
  std::optional<End> start(Change& change, const NameSite& request);
  std::optional<End> start(Change& change, const NameLineage& request);
  std::optional<End> start(Change& change, const YieldCluster& request);
  std::optional<End> start(Change& change, const MoveVoters& request);
  std::optional<End> start(Change& change, const RemoveMember& request);
  std::optional<End> start(Change& change, const TransferLeadership& request);
  std::optional<End> start(Change& change, const CompareStates& request);
  std::optional<End> start(Change& change, const DescribeMembers& request);
  static std::optional<End> start(Change& change, const CheckUsersVersion& request);
  std::optional<End> start(Change& change, const UnknownRequest& request);
  // The change does not end here, whether or not the core accepts `target`.
  std::nullopt_t propose(Change& change, raft::Configuration target);
  std::optional<End> propose_voters(Change& change, raft::Configuration target);
  // `target` lacks the vote of `id`, if that has one.
  std::optional<End> propose_without_vote(Change& change, raft::NodeId id,
                                          raft::Configuration target);
  std::optional<End> await_successor(Change& change, raft::NodeId successor);
  std::string why_not_added(const AddMember& request) const;
  // The end of a request for what is in the newest configuration already.
  std::optional<End> once_settled() const;
  End moved() const;
  End timed_out(const Change& change) const;
  void maintain_members(uint64_t tick);

  raft::Core& core_;
  const Ask ask_;
  std::list<Change> changes_;
  uint64_t last_request_ = 0;
  FeatureLevels levels_;
  MemberVitals vitals_;
  uint64_t vitals_told_at_ = 0;
  StateCheck check_;
  raft::NodeId level_held_back_by_;
  uint64_t users_version_ = 0;
  bool has_newest_users_ = false;
  // Of the current advance().
  uint64_t tick_ = 0;
  UnixMillis now_ = 0;

  uint64_t looked_at_ = 0;  // in ticks
  uint64_t asked_at_ = 0;
};

}  // namespace kvorum::replica

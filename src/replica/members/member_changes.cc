// The part of Administration that a leader runs: it turns each request into a configuration.

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "base/feature_level.h"
#include "base/logger.h"
#include "base/plain_name.h"
#include "raft/configuration.h"
#include "replica/members/administration.h"
#include "replica/members/first_write.h"
#include "storage/store/store.h"

namespace kvorum::replica {

namespace {

// How long a change waits for a majority of the new voters to answer, or for a new leader to.
constexpr uint64_t kRollCallTicks = 300;
// The state remembers the last batch of each member. Some places are left for successors.
constexpr size_t kMembersMax = storage::kProposersMax - 4;

std::string unknown_member(raft::NodeId id) {
  return fmt::format("ERR node {} is not a member: see RAFT MEMBERS", id);
}

std::string bad_site_name() {
  return fmt::format("ERR a site's name has {}", kSiteNameIs);
}

}  // namespace

std::nullopt_t Administration::propose(Change& change, raft::Configuration target) {
  Result<raft::EntryId> proposed = core_.propose_configuration(std::move(target), now_);
  if (proposed) {
    log_info("changing the members on request: {}", fmt::join(encode(change.request), " "));
    change.proposed = *proposed;
    change.joint = raft::is_joint(core_.configuration());
  } else {
    change.why_not_yet = proposed.error().message;
  }
  return std::nullopt;
}

// A configuration takes effect before it is committed, so one without a live majority could not
// even be undone. Only answers since the request count: a voter may have died a moment ago.
std::optional<Administration::End> Administration::propose_voters(Change& change,
                                                                  raft::Configuration target) {
  if (!change.roll_call_tick) change.roll_call_tick = tick_;
  const uint64_t waited = tick_ - *change.roll_call_tick;
  const std::vector<raft::NodeId> missing = missing_for_majority(core_.status(), target, waited);
  if (missing.empty()) return propose(change, std::move(target));
  std::vector<std::string> names;
  for (const raft::NodeId id : missing) {
    names.push_back(
        fmt::format("node {} at {}", id, raft::find_member(target.members, id)->peer_address));
  }
  change.why_not_yet = fmt::format(
      "this change would leave no live majority of voters, because there is no answer from {}: "
      "start or remove that first",
      fmt::join(names, " and "));
  if (waited < kRollCallTicks) return std::nullopt;
  return End{false, "ERR " + change.why_not_yet};
}

std::optional<Administration::End> Administration::once_settled() const {
  const bool settled =
      core_.configuration_index() <= core_.commit_index() && !raft::is_joint(core_.configuration());
  return settled ? std::optional(End{true, "OK"}) : std::nullopt;
}

Administration::End Administration::moved() const {
  const size_t voters = core_.configuration().voters.size();
  if (voters >= 3) return {true, "OK"};
  return {true, fmt::format(
                    "OK, but the cluster stops if it loses a voter, because that site has only {}",
                    voters)};
}

std::string Administration::why_not_added(const AddMember& request) const {
  const raft::Member& wanted = request.member;
  const raft::Configuration& current = core_.configuration();
  std::string why =
      too_old_to_join(wanted.id, request.supported_level.value_or(FeatureLevel()), current.level);
  if (!why.empty()) return why;
  if (!is_site_name(wanted.site)) return bad_site_name();
  const bool succeeds =
      std::ranges::count(current.members, wanted.peer_address, &raft::Member::peer_address) > 0;
  if (current.members.size() < (succeeds ? storage::kProposersMax : kMembersMax)) return {};
  return fmt::format("ERR a cluster has at most {} members: remove one first", kMembersMax);
}

std::optional<Administration::End> Administration::start(Change& change, const AddMember& request) {
  raft::Member wanted = request.member;
  if (wanted.id == raft::kNoNode) return End{false, "ERR a node's id is a positive number"};
  if (!is_address(wanted.peer_address) || !is_address(wanted.client_address)) {
    return End{false, "ERR an address of a node is host:port"};
  }
  raft::Configuration target = core_.configuration();
  // A removal that is not committed may still be undone.
  const bool settled = core_.configuration_index() <= core_.commit_index();
  if (settled && raft::contains(target.removed, wanted.id)) {
    return End{false, removed_before(wanted.id)};
  }
  const raft::Member* member = raft::find_member(target.members, wanted.id);
  if (member != nullptr) {
    wanted.site = member->site;
    wanted.replica = member->replica;
  }
  if (member != nullptr && *member == wanted) return End{true, "OK"};
  const bool moves = member != nullptr && member->peer_address != wanted.peer_address;
  for (raft::Member& other : target.members) {
    if (other.id == wanted.id || other.peer_address.empty()) continue;
    if (other.peer_address != wanted.peer_address) continue;
    // Members have swapped addresses, and the other one has yet to announce its own. Only a
    // successor shares an address (see after_succession).
    if (moves) other.peer_address.clear();
    if (member != nullptr) continue;
    if (other.id != core_.leader() && !core_.recently_active(other.id)) continue;
    return End{false,
               fmt::format("ERR node {} has the peer address {} already, and it answers: give "
                           "this one another, or remove that member first",
                           other.id, other.peer_address)};
  }
  if (member == nullptr) {
    if (std::string why = why_not_added(request); !why.empty()) return End{false, std::move(why)};
    // The founder's first configuration, with its feature level, is not in the log. So a new member
    // must begin with a snapshot, which it gets once the first entry has been applied and dropped.
    if (target.members.size() == 1 && core_.first_index() <= raft::Index(1)) {
      change.why_not_yet = "the leader has just started";
      return std::nullopt;
    }
    target.learners.push_back(wanted.id);
  }
  std::erase_if(target.members, [&](const raft::Member& each) { return each.id == wanted.id; });
  std::erase_if(target.given_up,
                [&](const raft::Member& each) { return each.peer_address == wanted.peer_address; });
  target.members.push_back(wanted);
  std::ranges::sort(target.members, {}, &raft::Member::id);
  return propose(change, std::move(target));
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const MoveMember& request) {
  if (raft::find_member(core_.configuration().members, request.member.id) == nullptr) {
    return End{false, unknown_member(request.member.id)};
  }
  return start(change, AddMember{request.member, std::nullopt});
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const PromoteMember& request) {
  const raft::NodeId id = request.node;
  const raft::Configuration& current = core_.configuration();
  if (raft::contains(current.voters, id)) return End{true, "OK"};
  if (!raft::contains(current.learners, id)) return End{false, unknown_member(id)};
  change.why_not_yet = not_ready(core_.status(), id);
  if (!change.why_not_yet.empty()) return std::nullopt;
  return propose_voters(change, promoted(current, std::array{id}));
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const DemoteMember& request) {
  const raft::Configuration& current = core_.configuration();
  const raft::Member* member = raft::find_member(current.members, request.node);
  if (member == nullptr) return End{false, unknown_member(request.node)};
  if (member->replica) return once_settled();
  return propose_without_vote(change, request.node, demoted(current, request.node));
}

std::optional<Administration::End> Administration::start(Change& change, const NameSite& request) {
  raft::Configuration target = core_.configuration();
  if (!is_site_name(request.site)) return End{false, bad_site_name()};
  const auto member = std::ranges::find(target.members, request.node, &raft::Member::id);
  if (member == target.members.end()) return End{false, unknown_member(request.node)};
  if (std::exchange(member->site, request.site) == request.site) return once_settled();
  return propose(change, std::move(target));
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const NameLineage& request) {
  raft::Configuration target = core_.configuration();
  if (!target.lineage.empty()) return once_settled();
  target.lineage = request.lineage;
  return propose(change, std::move(target));
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const YieldCluster& request) {
  using State = WriteMark::State;
  raft::Configuration target = core_.configuration();
  const State state = WriteMark::of(target.lineage).state;
  if (state == State::kYielded) return once_settled();
  if (state != State::kNone) return End{false, "ERR this cluster may have accepted writes"};
  if (request.winner.find_first_not_of("0123456789abcdef") != std::string::npos) {
    return End{false, "ERR a cluster's id has only hexadecimal digits"};
  }
  target.lineage = WriteMark{State::kYielded, request.winner}.put_on(target.lineage);
  return propose(change, std::move(target));
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const MoveVoters& request) {
  const raft::Configuration& current = core_.configuration();
  if (!is_site_name(request.site)) return End{false, bad_site_name()};
  std::set<std::string_view> sites;
  for (const raft::Member& member : current.members) sites.insert(member.site);
  if (!sites.contains(request.site)) {
    return End{false, fmt::format("ERR no member is at the site '{}'. Their node.site is '{}'",
                                  request.site, fmt::join(sites, "' or '"))};
  }
  change.why_not_yet = "another membership change is under way";
  if (!once_settled()) return std::nullopt;
  Result<raft::Configuration> target = with_voters_at(core_.status(), request.site);
  if (!target) {
    change.why_not_yet = target.error().message;
    return std::nullopt;
  }
  if (*target == current) return moved();
  return propose_voters(change, std::move(*target));
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const RemoveMember& request) {
  const raft::NodeId id = request.node;
  raft::Configuration target = core_.configuration();
  if (std::erase_if(target.given_up, [id](const raft::Member& each) { return each.id == id; }) >
      0) {
    return propose(change, std::move(target));
  }
  if (raft::find_member(target.members, id) == nullptr) {
    if (!raft::contains(target.removed, id)) return End{false, unknown_member(id)};
    // The request was repeated because its answer was lost: a leader that removes itself may end
    // before it has answered.
    if (core_.configuration_index() > core_.commit_index()) return std::nullopt;
    return End{true, "OK"};
  }
  return propose_without_vote(change, id, without(std::move(target), id));
}

// If an even number of voters is left, a learner that is ready takes over the vote in the same
// step.
std::optional<Administration::End> Administration::propose_without_vote(
    Change& change, raft::NodeId id, raft::Configuration target) {
  const bool voter = raft::contains(core_.configuration().voters, id);
  if (voter && target.voters.size() % 2 == 0) {
    std::vector<raft::NodeId> ready = ready_learners(core_.status());
    std::erase(ready, id);
    if (!ready.empty()) target = promoted(std::move(target), std::span(ready).first(1));
  }
  if (target.voters.empty()) {
    if (core_.configuration().members.size() == 1) {
      return End{false,
                 fmt::format("ERR node {} is the only voter: the cluster would be gone", id)};
    }
    const auto learner = std::ranges::find_if(
        target.learners, [&](raft::NodeId each) { return !raft::is_replica(target, each); });
    if (learner == target.learners.end()) {
      return End{false, fmt::format("ERR node {} is the only voter: make a learner one first, with "
                                    "RAFT PROMOTE",
                                    id)};
    }
    change.why_not_yet =
        fmt::format("node {} is the only voter, and {}", id, not_ready(core_.status(), *learner));
    return std::nullopt;
  }
  return propose_voters(change, std::move(target));
}

std::optional<Administration::End> Administration::await_successor(Change& change,
                                                                   raft::NodeId successor) {
  if (!change.roll_call_tick) change.roll_call_tick = tick_;
  const bool may_turn_up =
      !is_gone(core_.status(), successor) && tick_ - *change.roll_call_tick < kRollCallTicks;
  if (may_turn_up) return std::nullopt;
  return End{false, fmt::format("ERR {}, so it cannot lead", change.why_not_yet)};
}

std::optional<Administration::End> Administration::start(Change& change,
                                                         const TransferLeadership& request) {
  if (request.to == core_.status().id) return End{true, fmt::format("{}", request.to)};
  // Writes wait during a transfer, so none begins that is bound to fail.
  if (raft::contains(core_.configuration().voters, request.to)) {
    change.why_not_yet = not_ready(core_.status(), request.to);
    if (!change.why_not_yet.empty()) return await_successor(change, request.to);
  }
  if (Status begun = core_.transfer_leadership(request.to); !begun) {
    return End{false, "ERR " + begun.error().message};
  }
  log_info("handing over to node {} on request, or because this node stops",
           core_.transfer_target());
  change.transferring = true;
  return std::nullopt;
}

std::optional<Administration::End> Administration::start(Change& change, const CompareStates&) {
  change.check = check_.request();
  return std::nullopt;
}

std::optional<Administration::End> Administration::start(Change&, const DescribeMembers&) {
  return End{true, report_on_members(core_.status(), levels_, check_, vitals_, now_)};
}

std::optional<Administration::End> Administration::start(Change&, const CheckUsersVersion&) {
  return End{true, "OK"};
}

std::optional<Administration::End> Administration::start(Change&, const UnknownRequest&) {
  return End{false, "ERR unknown request; is it from a newer version?"};
}

}  // namespace kvorum::replica

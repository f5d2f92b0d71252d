// Decides which learners become voters and when, and reports what a leader knows about the members.
// Pure functions of the core's status.
//
// The number of voters stays odd unless an operator decides otherwise. Two voters are less
// available than one, because both must be up for a write. So learners are promoted in pairs, or
// one at a time if the number is even. Replicas are only promoted on request.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/core.h"
#include "replica/members/feature_levels.h"
#include "replica/members/state_check.h"
#include "replica/members/symptoms.h"

namespace kvorum::replica {

// Why a member is not ready to vote or to lead; empty when it is.
std::string not_ready(const raft::CoreStatus& leader, raft::NodeId learner);
// Whether a member has not answered for a while.
bool is_gone(const raft::CoreStatus& leader, raft::NodeId id);
// The learners that are ready, except successors and replicas.
std::vector<raft::NodeId> ready_learners(const raft::CoreStatus& leader);
// The learners to promote now, together. Often none.
std::vector<raft::NodeId> due_for_promotion(const raft::CoreStatus& leader);
// Returns the configuration with these learners as voters.
raft::Configuration promoted(raft::Configuration configuration,
                             std::span<const raft::NodeId> learners);
// Returns the configuration with this member as a replica.
raft::Configuration demoted(raft::Configuration configuration, raft::NodeId member);

// How many of a site's `members` become voters in place of `voters` others: as many, but three if
// possible. Two are the only even number, because then a write is at least on two disks.
size_t voters_at_site(size_t members, size_t voters);
// Returns the configuration in which only members at `site` vote, and all elsewhere are replicas.
// Fails while too few of them are ready. The site must have members.
Result<raft::Configuration> with_voters_at(const raft::CoreStatus& leader, std::string_view site);

// A learner that was added at the peer address of another member is that member's successor: its
// machine has come back with an empty disk. Returns the configuration in which a successor has
// taken the place of its predecessors, or nothing while none is ready to.
std::optional<raft::Configuration> after_succession(const raft::CoreStatus& leader);
// Returns the configuration without this member.
raft::Configuration without(raft::Configuration configuration, raft::NodeId member);

// The voters of `target` that have not answered within the last `ticks`, if the others are not a
// majority; otherwise none.
std::vector<raft::NodeId> missing_for_majority(const raft::CoreStatus& leader,
                                               const raft::Configuration& target, uint64_t ticks);

// The voters that an operator can count on: not those of a change that is still under way.
const std::vector<raft::NodeId>& committed_voters(const raft::CoreStatus& status);
// "voter", "learner" or "replica", by the same measure.
std::string_view kind_of(const raft::CoreStatus& status, const raft::Member& member);
// For how long a member has lacked an entry of its leader, at the cluster time `now`.
uint64_t lag_ms(const raft::PeerStatus& progress, UnixMillis now);
// The members of the newest configuration, and those whose removal is not committed yet.
std::vector<raft::Member> members_to_show(const raft::CoreStatus& status);

// What a member tells the leader about itself.
struct Vitals {
  uint64_t disk_used_bytes = 0;
  uint64_t disk_free_bytes = 0;
  Symptoms symptoms{};
};
using MemberVitals = std::map<raft::NodeId, Vitals>;

// What only a leader knows of each member, for RAFT MEMBERS.
//   report = line*
//   line   = id {TAB name TAB value} LF
// Other versions may add names.
std::string report_on_members(const raft::CoreStatus& leader, const FeatureLevels& levels,
                              const StateCheck& check, const MemberVitals& vitals = {},
                              UnixMillis now = 0);
using MemberFacts = std::vector<std::pair<std::string, std::string>>;
// What the report says about `member`. Without a report (empty), every value is "unknown".
MemberFacts facts_about(raft::NodeId member, std::string_view report);

}  // namespace kvorum::replica

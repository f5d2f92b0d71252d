// Replicas, and the configurations that move the voters to another site.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/feature_level.h"
#include "raft/configuration.h"
#include "replica/members/membership.h"
#include "storage/store/store.h"

namespace kvorum::replica {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::vector<raft::NodeId> ids_of(const std::vector<uint64_t>& numbers) {
  return {numbers.begin(), numbers.end()};
}

// A letter for each member, from node 1, which leads: a voter in the east, a learner there, or a
// replica in the west.
raft::CoreStatus sited_leader(const std::string& kinds) {
  raft::CoreStatus status;
  status.id = status.leader = raft::NodeId(1);
  status.last.index = raft::Index(5000);
  status.last_stamp = 10'000;
  raft::Configuration& configuration = status.configuration;
  configuration.level = kSites;
  for (const char kind : kinds) {
    const raft::NodeId id(configuration.members.size() + 1);
    (kind == 'v' ? configuration.voters : configuration.learners).push_back(id);
    configuration.members.push_back(
        {id, fmt::format("host{}:1", id), "", kind == 'r' ? "west" : "east", kind == 'r'});
    if (id == status.id) continue;
    status.progress.push_back({.id = id,
                               .match = status.last.index,
                               .next = {},
                               .recently_active = true,
                               .answers_in_time = true});
  }
  return status;
}

TEST(Sites, ReplicasAreNeverPromotedUnasked) {
  EXPECT_THAT(due_for_promotion(sited_leader("vrrrr")), IsEmpty());
  EXPECT_THAT(due_for_promotion(sited_leader("vvrr")), IsEmpty());
  EXPECT_EQ(due_for_promotion(sited_leader("vrlrl")), ids_of({3, 5}));
}

TEST(Sites, AMoveLeavesOnlyReplicasElsewhere) {
  const raft::CoreStatus status = sited_leader("vvvlrrrr");
  const raft::Configuration target = with_voters_at(status, "west").value();
  EXPECT_EQ(target.voters, ids_of({5, 6, 7}));
  for (const raft::NodeId id : ids_of({1, 2, 3, 4, 8})) EXPECT_TRUE(raft::is_replica(target, id));
  const raft::Configuration joint = raft::first_step(status.configuration, target).value();
  EXPECT_TRUE(raft::check_configuration(joint).has_value());
  EXPECT_EQ(raft::leave_joint(joint), target);
}

TEST(Sites, TheNumberOfVotersFollowsTheSite) {
  for (const auto& [kinds, voters] : std::vector<std::pair<std::string, size_t>>{
           {"vrrrrr", 3}, {"vvvvvrrrrrr", 5}, {"vvvvvrrrr", 3}, {"vvvrr", 2}, {"vvvr", 1}}) {
    EXPECT_EQ(with_voters_at(sited_leader(kinds), "west").value().voters.size(), voters) << kinds;
  }
}

TEST(Sites, AMoveWaitsForEnoughMembersThatKeepUp) {
  raft::CoreStatus status = sited_leader("vvvrrrr");
  status.progress[2].recently_active = false;
  EXPECT_EQ(with_voters_at(status, "west").value().voters, ids_of({5, 6, 7}));
  status.progress[3].answers_in_time = false;
  const std::string why = with_voters_at(status, "west").error().message;
  EXPECT_THAT(why, HasSubstr("node 4 does not answer"));
  EXPECT_THAT(why, HasSubstr("node 5 answers too late"));
}

TEST(Sites, ManyEntriesOnTheirWayAreNoLag) {
  raft::CoreStatus status = sited_leader("vr");
  status.progress[0].match = raft::Index(1000);
  status.progress[0].lacks_since = status.last_stamp - 80;
  EXPECT_EQ(not_ready(status, raft::NodeId(2)), "");
  status.progress[0].lacks_since = status.last_stamp - 2000;
  EXPECT_THAT(not_ready(status, raft::NodeId(2)), HasSubstr("4000 entries behind"));
}

TEST(Sites, ASuccessorGetsTheKindOfItsPredecessor) {
  for (const auto& [kinds, voter] : {std::pair("vvvr", true), std::pair("vvrl", false)}) {
    raft::CoreStatus status = sited_leader(kinds);
    status.configuration.members[3].peer_address = "host3:1";
    status.progress[1].recently_active = false;
    status.progress[1].ticks_since_contact = 1000;
    const raft::Configuration after = after_succession(status).value();
    EXPECT_EQ(raft::is_voter(after, raft::NodeId(4)), voter);
    EXPECT_EQ(raft::is_replica(after, raft::NodeId(4)), !voter);
  }
}

TEST(Sites, OnlyAConfigurationWithPlacesNeedsTheNewFormat) {
  raft::Configuration configuration = sited_leader("vvr").configuration;
  raft::Configuration read;
  ASSERT_TRUE(raft::decode(raft::encode(configuration), read));
  EXPECT_EQ(read, configuration);
  configuration.level = kSites.previous();
  EXPECT_FALSE(raft::check_configuration(configuration).has_value());
  for (raft::Member& member : configuration.members) member = {member.id, "", ""};
  EXPECT_EQ(raft::encode(configuration)[0], 3);
}

TEST(Sites, ReplicasNeitherOutvoteNorBlockAComparison) {
  const raft::Configuration configuration = sited_leader("vvvrrrr").configuration;
  const auto wrong = [&](const std::vector<uint64_t>& hashes) {
    StateHashes by_member;
    for (const uint64_t hash : hashes) by_member[raft::NodeId(by_member.size() + 1)] = hash;
    return judge(by_member, configuration).wrong;
  };
  EXPECT_EQ(wrong({7, 7, 8}), ids_of({3}));
  EXPECT_EQ(wrong({7, 7, 7, 8, 7}), ids_of({4}));
  EXPECT_THAT(wrong({8, 7, 7, 8, 8, 8, 8}), IsEmpty());
}

TEST(Sites, AnIdleMemberIsRememberedHoweverManyOthersCameAndWent) {
  storage::AppliedState state;
  state.configuration = SharedValue(sited_leader("vr").configuration);
  for (uint64_t id = 1; id < 2 * storage::kProposersMax; ++id) {
    state.set_proposer({raft::NodeId(id), 1, 1, raft::Index(id)});
  }
  EXPECT_EQ(state.proposers.size(), storage::kProposersMax);
  EXPECT_NE(state.find_proposer(raft::NodeId(2)), nullptr);
}

}  // namespace
}  // namespace kvorum::replica

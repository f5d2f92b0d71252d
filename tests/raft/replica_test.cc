// What the core does for members that are far away, or from an earlier cluster.
#include <gtest/gtest.h>

#include <algorithm>

#include "base/feature_level.h"
#include "tests/raft/cluster.h"

namespace kvorum::raft::test {
namespace {

size_t appends_with_entries(Cluster& cluster, uint64_t to) {
  return static_cast<size_t>(std::ranges::count_if(cluster.network(), [to](const Envelope& each) {
    const auto* append = std::get_if<AppendRequest>(&each.message);
    return each.to == NodeId(to) && append != nullptr && !append->entries.empty();
  }));
}

TEST(DistantMember, GetsEntriesAtEveryTickOfALongRoundTrip) {
  Cluster cluster({1}, {2});
  cluster.elect(1);
  for (int tick = 0; tick < 8; ++tick) {
    for (int write = 0; write < 100; ++write) cluster.propose(1);
    cluster.tick(1);
    const CoreStatus status = cluster.status(1);
    EXPECT_EQ(status.progress[0].next, status.last.index.next());
  }
  EXPECT_LE(appends_with_entries(cluster, 2), cluster.defaults.eager_appends_max + 8);
  cluster.deliver_all();
  EXPECT_EQ(cluster.status(2).hard_state.commit, cluster.status(1).last.index);
}

TEST(DistantMember, LagsSinceTheFirstEntryThatItLacks) {
  Cluster cluster({1}, {2});
  cluster.elect(1);
  EXPECT_EQ(cluster.status(1).progress[0].lacks_since, 0U);
  cluster.propose(1, "x", 500);
  cluster.propose(1, "y", 900);
  EXPECT_EQ(cluster.status(1).progress[0].lacks_since, 500U);
  cluster.deliver_all();
  EXPECT_EQ(cluster.status(1).progress[0].lacks_since, 0U);
}

TEST(Replica, ForgetsASilentLeaderWithoutRunningForElection) {
  Cluster cluster({1}, {2});
  cluster.elect(1);
  Configuration target = cluster.core(1).configuration();
  target.level = kSites;
  target.members[1].replica = true;
  ASSERT_TRUE(cluster.core(1).propose_configuration(target, 0).has_value());
  cluster.run(1);
  cluster.deliver_all();
  cluster.tick(2, 2 * kTimeout);
  EXPECT_EQ(cluster.core(2).leader(), kNoNode);
  EXPECT_TRUE(cluster.network().empty());
  cluster.propose(1);
  cluster.deliver_all();
  EXPECT_EQ(cluster.core(2).leader(), NodeId(1));
}

TEST(EarlierCluster, ItsVotersElectNobody) {
  Cluster cluster({1, 2, 3});
  cluster.elect(1);
  for (const uint64_t id : cluster.ids()) {
    EXPECT_TRUE(cluster.core(id).status().eligible);
    cluster.node(id).options.cluster_begins_at = Index(1000);
    cluster.restart(id);
    EXPECT_FALSE(cluster.core(id).status().eligible);
  }
  cluster.tick_all(5 * kTimeout);
  for (const uint64_t id : cluster.ids()) EXPECT_EQ(cluster.core(id).role(), Role::kFollower);
  cluster.node(1).options.cluster_begins_at = cluster.core(1).last_index();
  cluster.restart(1);
  EXPECT_TRUE(cluster.core(1).status().eligible) << "its log reaches the new cluster";
}

}  // namespace
}  // namespace kvorum::raft::test

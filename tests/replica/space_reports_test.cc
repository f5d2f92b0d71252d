#include "replica/consensus/space_reports.h"

#include <gtest/gtest.h>

namespace kvorum::replica {
namespace {

using command::SpaceBudget;
using raft::NodeId;

const std::vector<NodeId> kThreeVoters{NodeId(1), NodeId(2), NodeId(3)};

TEST(BudgetOfMajority, IsWhatTheSecondLargestOfThreeDisksCanStore) {
  const RoomReports reports{{NodeId(1), {.limit = 10, .spare = 1}},
                            {NodeId(2), {.limit = 900, .spare = 5}},
                            {NodeId(3), {.limit = 50, .spare = 7}}};
  EXPECT_EQ(budget_of_majority(reports, kThreeVoters), (SpaceBudget{.limit = 50, .spare = 7}));
}

TEST(BudgetOfMajority, CountsNeitherOnSilentVotersNorOnLearners) {
  RoomReports reports{{NodeId(1), {.limit = 900}}, {NodeId(4), {.limit = 900}}};
  EXPECT_EQ(budget_of_majority(reports, kThreeVoters), std::nullopt);
  reports[NodeId(2)] = {.limit = 10};
  EXPECT_EQ(budget_of_majority(reports, kThreeVoters), (SpaceBudget{.limit = 10}));
}

TEST(BudgetOfMajority, IsWorthAnEntryOnceTheRoomThatIsLeftDiffers) {
  EXPECT_FALSE(differs_much({.limit = 1000}, {.limit = 1050}, 0));
  EXPECT_TRUE(differs_much({.limit = 1000}, {.limit = 1050}, 900));
  EXPECT_TRUE(differs_much({.limit = 1000}, {.limit = 1001}, 1000));
  EXPECT_FALSE(differs_much({.limit = 10}, {.limit = 1000}, 1000));
  EXPECT_TRUE(differs_much({.limit = 1000}, {.limit = 1000, .spare = 9}, 1000));
}

}  // namespace
}  // namespace kvorum::replica

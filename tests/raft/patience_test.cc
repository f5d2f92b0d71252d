// Followers on which nobody waits for commits.
#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace kvorum::raft::test {
namespace {

class PatientFollower : public ::testing::Test {
 protected:
  PatientFollower() {
    cluster_.elect(1);
    cluster_.core(2).set_patient(true);
    cluster_.tick_all(4);
  }
  void write(int count) {
    for (int i = 0; i < count; ++i) {
      cluster_.propose(1);
      cluster_.deliver_all();
    }
  }
  bool is_current(uint64_t id) {
    return cluster_.status(id).applied == cluster_.core(1).last_index();
  }

  Cluster cluster_{{1, 2, 3}};
};

TEST_F(PatientFollower, AppliesALoneWriteAtOnce) {
  write(1);
  EXPECT_TRUE(is_current(2));
}

TEST_F(PatientFollower, StoresABurstAtOnceAndAppliesItWithinTwoTicks) {
  write(20);
  EXPECT_TRUE(is_current(3));
  EXPECT_EQ(cluster_.status(2).persisted, cluster_.core(1).last_index());
  EXPECT_LT(cluster_.core(2).commit_index(), cluster_.core(1).commit_index());
  EXPECT_LT(cluster_.status(2).applied, cluster_.core(2).commit_index());
  cluster_.tick_all(2);
  EXPECT_TRUE(is_current(2));
}

TEST_F(PatientFollower, DelaysNoRead) {
  for (const bool lease : {true, false}) {
    write(20);
    ASSERT_FALSE(is_current(2));
    cluster_.core(2).read_index(1, lease);
    cluster_.run(2);
    cluster_.deliver_all();
    EXPECT_TRUE(is_current(2));
  }
}

TEST_F(PatientFollower, DelaysNoWriteOnceItsPatienceHasEnded) {
  write(20);
  cluster_.core(2).set_patient(false);
  write(1);
  EXPECT_TRUE(is_current(2));
}

}  // namespace
}  // namespace kvorum::raft::test

#include <gtest/gtest.h>

#include "tests/raft/cluster.h"

namespace kvorum::raft::test {
namespace {

// Node 3 installs the snapshot that leader 1 was asked for, and both are told.
void restore_snapshot(Cluster& cluster, const SnapshotMeta& meta) {
  ASSERT_TRUE(cluster.core(3).begin_restore(meta.last));
  cluster.node(3).disk.install(meta);
  cluster.node(3).applied_last = meta.last;
  cluster.core(3).restore(meta);
  cluster.run(3);
  cluster.core(1).snapshot_sent(NodeId(3), meta.last, true);
  cluster.run(1);
}

void install_snapshot(Cluster& cluster, const SnapshotMeta& meta) {
  ASSERT_NO_FATAL_FAILURE(restore_snapshot(cluster, meta));
  cluster.deliver_all();
}

TEST(Replication, APeerBehindTheTailReceivesASnapshot) {
  Cluster cluster({1, 2, 3});
  cluster.node(1).options.tail_bytes_max = 0;
  cluster.restart(1);
  cluster.elect(1);
  cluster.isolate(3);
  for (int i = 0; i < 5; ++i) {
    cluster.propose(1, "a");
    cluster.deliver_all();
  }
  ASSERT_GT(cluster.status(1).first, Index(3));
  EXPECT_TRUE(cluster.node(1).snapshot_peers.empty()) << "it is not reachable";
  cluster.heal();
  cluster.tick_all(4);
  ASSERT_EQ(cluster.node(1).snapshot_peers, std::vector<NodeId>{NodeId(3)});
  EXPECT_TRUE(cluster.status(1).progress[1].snapshot_pending);

  SnapshotMeta meta{cluster.node(1).applied_last, 0, make_configuration({1, 2, 3})};
  ASSERT_NO_FATAL_FAILURE(install_snapshot(cluster, meta));
  EXPECT_EQ(cluster.status(1).progress[1].match, meta.last.index);
  cluster.propose(1, "b");
  cluster.deliver_all();
  EXPECT_EQ(cluster.applied_text(3), "b");
}

// Node 3 needs a snapshot, and more entries than the tail can hold are written during the transfer.
class CatchingUp : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.node(1).options.tail_bytes_max = 0;
    cluster_.restart(1);
    cluster_.elect(1);
    cluster_.isolate(3);
    write(5);
    cluster_.heal();
    cluster_.tick_all(4);
    ASSERT_EQ(cluster_.node(1).snapshot_peers.size(), 1U);
    meta_ = {cluster_.node(1).applied_last, 0, make_configuration({1, 2, 3})};
    write(20);
  }
  void write(int count) {
    for (int i = 0; i < count; ++i) cluster_.propose(1, "a"), cluster_.deliver_all();
  }
  void install() {
    ASSERT_NO_FATAL_FAILURE(install_snapshot(cluster_, meta_));
    cluster_.tick_all(4);
  }
  // Answers the leader's LogRead with up to so many entries.
  void read_files(size_t count) {
    TestNode& leader = cluster_.node(1);
    ASSERT_EQ(leader.log_reads.size(), 1U);
    const LogRead read = leader.log_reads.front();
    leader.log_reads.clear();
    const auto from = leader.applied.begin() + static_cast<ptrdiff_t>(read.after.value());
    const auto to = from + static_cast<ptrdiff_t>(std::min(count, read.last.index - read.after));
    leader.core->log_read(read.peer, from[-1]->id, {from, to});
    cluster_.tick_all(1);
  }
  void expect_caught_up_from_files() {
    for (int i = 0; i < 20 && !cluster_.node(1).log_reads.empty(); ++i) {
      read_files(7);
      if (i < 3) write(2);
      cluster_.tick_all(2);
    }
    EXPECT_EQ(cluster_.node(1).snapshot_peers.size(), 1U) << "it needs no other snapshot";
    EXPECT_EQ(third().match, cluster_.status(1).last.index);
  }
  std::optional<Index> needed_from() { return cluster_.node(1).core->needed_from(); }
  PeerStatus third() { return cluster_.status(1).progress[1]; }

  Cluster cluster_{{1, 2, 3}};
  SnapshotMeta meta_;
};

TEST_F(CatchingUp, ContinuesFromTheFilesWhateverWasWrittenMeanwhile) {
  EXPECT_GT(cluster_.status(1).first, meta_.last.index + 20) << "nothing is kept in memory";
  EXPECT_EQ(needed_from(), meta_.last.index.next());
  install();
  expect_caught_up_from_files();
  EXPECT_EQ(needed_from(), std::nullopt);
}

TEST_F(CatchingUp, ReadsLostEntriesAgain) {
  install();
  cluster_.isolate(3);
  read_files(5);
  cluster_.heal();
  expect_caught_up_from_files();
}

TEST(Replication, CatchingUpSurvivesTheLossOfAFullWindowThatHasLeftMemory) {
  Cluster cluster({1, 2, 3});
  TestNode& leader = cluster.node(1);
  leader.options.tail_bytes_max = 10 * sizeof(Entry);
  leader.options.inflight_appends_max = 1;
  leader.options.append_bytes_max = 1;
  cluster.restart(1);
  cluster.elect(1);
  const auto write = [&](int count) {
    for (int i = 0; i < count; ++i) cluster.propose(1, "a"), cluster.deliver_all();
  };
  cluster.isolate(3);
  write(50);
  cluster.heal();
  cluster.tick_all(4);
  const SnapshotMeta meta{leader.applied_last, 0, make_configuration({1, 2, 3})};
  write(5);
  ASSERT_NO_FATAL_FAILURE(restore_snapshot(cluster, meta));
  while (cluster.status(1).progress[1].match <= meta.last.index) {
    ASSERT_TRUE(cluster.deliver_one([](const Envelope&) { return true; }));
  }
  cluster.isolate(3);
  write(50);
  cluster.heal();
  cluster.tick_all(4);
  EXPECT_EQ(leader.log_reads.size(), 1U);
}

TEST_F(CatchingUp, NeedsAnotherSnapshotIfTheFilesAreGone) {
  install();
  read_files(0);
  EXPECT_EQ(cluster_.node(1).snapshot_peers.size(), 2U);
}

TEST_F(CatchingUp, KeepsTheFilesThroughAPauseButNotForAPeerThatIsGone) {
  cluster_.isolate(3);
  cluster_.tick_all(40);
  EXPECT_NE(needed_from(), std::nullopt);
  cluster_.tick_all(1000);
  ASSERT_EQ(cluster_.status(1).role, Role::kLeader);
  EXPECT_EQ(needed_from(), std::nullopt);
}

TEST(Replication, ASnapshotThatFailedIsAskedForAgainAfterAHeartbeat) {
  Cluster cluster({1, 2, 3});
  cluster.node(1).options.tail_bytes_max = 0;
  cluster.restart(1);
  cluster.elect(1);
  cluster.isolate(3);
  for (int i = 0; i < 5; ++i) cluster.propose(1), cluster.deliver_all();
  cluster.heal();
  cluster.tick_all(4);
  ASSERT_EQ(cluster.node(1).snapshot_peers.size(), 1u);
  cluster.core(1).snapshot_sent(NodeId(3), {}, false);
  cluster.run(1);
  EXPECT_EQ(cluster.node(1).snapshot_peers.size(), 1u) << "not at once";
  cluster.tick_all(4);
  EXPECT_EQ(cluster.node(1).snapshot_peers.size(), 2u);
}

TEST(Replication, ASnapshotThatWouldLoseSomethingIsNotInstalled) {
  Cluster cluster({1, 2, 3});
  cluster.step(1, 2, Term(1), AppendRequest{{}, Index(2), make_entries({1, 1, 1, 1}), 1});
  EXPECT_FALSE(cluster.core(2).begin_restore(id_of(1, 1))) << "it is behind the commit index";
  EXPECT_FALSE(cluster.core(2).begin_restore(id_of(1, 3))) << "the log continues after it";
  EXPECT_TRUE(cluster.core(2).begin_restore(id_of(2, 3))) << "the log conflicts with it";
  EXPECT_FALSE(cluster.core(2).begin_restore(id_of(2, 9))) << "one at a time";
  cluster.step(1, 2, Term(1), AppendRequest{id_of(1, 4), {}, make_entries({1}, 5), 1});
  EXPECT_EQ(cluster.status(2).last, id_of(1, 4)) << "the log grew during an installation";
  cluster.core(2).cancel_restore();
  cluster.step(1, 2, Term(1), AppendRequest{id_of(1, 4), {}, make_entries({1}, 5), 1});
  EXPECT_EQ(cluster.status(2).last, id_of(1, 5));
}

TEST(Replication, APeerThatCannotApplyGetsFewAppendsUntilItCan) {
  Cluster cluster({1, 2, 3});
  cluster.node(1).options.append_bytes_max = 1;
  cluster.node(3).options.uncommitted_bytes_max = 1000;
  for (const uint64_t id : {1U, 3U}) cluster.restart(id);
  cluster.elect(1);
  cluster.node(3).apply_held = true;
  for (int i = 0; i < 100; ++i) cluster.propose(1, "a"), cluster.deliver_all();
  cluster.tick_all(10);
  size_t entries = 0;
  cluster.observer = [&](uint64_t, const Ready& ready) {
    for (const Envelope& sent : ready.messages) {
      if (const auto* append = std::get_if<AppendRequest>(&sent.message)) {
        entries += append->entries.size();
      }
    }
  };
  cluster.tick_all(10);
  EXPECT_LE(entries, 20U);
  cluster.node(3).apply_held = false;
  cluster.core(3).applied(cluster.node(3).applied_last.index);
  cluster.tick_all(10);
  EXPECT_EQ(cluster.applied_text(3), cluster.applied_text(1));
}

TEST(Replication, KeepsALongTailOnlyWhileAMemberLacksIt) {
  Cluster cluster({1, 2, 3});
  cluster.elect(1);
  cluster.isolate(3);
  const Index lacked = cluster.core(1).last_index().next();
  for (int i = 0; i < 6; ++i) cluster.propose(1, std::string(900'000, 'x'));
  const auto tick_and_tell = [&] {
    cluster.tick_all(4);
    cluster.core(2).note_everywhere(cluster.core(1).everywhere());
  };
  tick_and_tell();
  for (const uint64_t id : {1U, 2U}) EXPECT_EQ(cluster.core(id).first_index(), lacked);
  cluster.heal();
  tick_and_tell();
  EXPECT_TRUE(cluster.node(1).snapshot_peers.empty());
  for (const uint64_t id : {1U, 2U}) EXPECT_EQ(cluster.core(id).first_index(), lacked + 4);
}

}  // namespace
}  // namespace kvorum::raft::test

#include "replica/members/incarnation_guard.h"

#include <gtest/gtest.h>

#include "tests/raft/cluster.h"
#include "tests/replica/lone_stages.h"

namespace kvorum::replica {
namespace {

struct RecordedIntroduction final : NoPeers {
  void send(raft::NodeId, peer::Message message) override {
    note = std::get<peer::Request>(message).words;
  }
  Note note;
};

// A data folder that was copied during the member's last run has the right incarnation. Only the
// leader's match index shows that the copy lacks entries.
TEST(IncarnationGuard, TellsEachFollowerWhatThatFollowerHasAcknowledged) {
  raft::test::Cluster cluster({1, 2, 3});
  cluster.elect(1);
  cluster.isolate(3);
  cluster.propose(1);
  cluster.deliver_all();
  ASSERT_GT(cluster.status(2).last.index, cluster.status(3).last.index);
  RecordedIntroduction sent;
  IncarnationGuard leader(cluster.core(1), {7, 0}, sent);
  for (const uint64_t id : {2, 3}) {
    const raft::EntryId last = cluster.status(id).last;
    for (const raft::Index match : {last.index, raft::Index()}) {  // the second reply is late
      leader.check_message({raft::NodeId(id), raft::NodeId(1), last.term,
                            raft::AppendReply{.accepted = true, .match = match}});
    }
  }
  for (const uint64_t id : {2, 3}) {
    leader.introduce(raft::NodeId(id));
    ASSERT_TRUE(is_incarnation_note(sent.note));
    const KnownIncarnations follower(raft::NodeId(id), {20, 10});
    const raft::EntryId last = cluster.status(id).last;
    EXPECT_EQ(follower.why_end(sent.note, last.term, last.index), "");
    EXPECT_EQ(follower.why_end(sent.note, last.term, last.index.prev()),
              explain_old_folder(raft::NodeId(id)));
  }
}

TEST(IncarnationGuard, TellsALinkedPeerOnceOfEachNewerIncarnation) {
  raft::test::Cluster cluster({1, 2, 3});
  RecordedIntroduction sent;
  IncarnationGuard guard(cluster.core(1), {7, 0}, sent);
  const raft::NodeId peer(2);
  const KnownIncarnations old_copy(peer, {20, 10});
  std::vector<storage::Proposer> executed = {{peer, 10, 1, raft::Index(9)}};
  guard.check_executed(executed);
  EXPECT_TRUE(sent.note.empty());
  guard.introduce(peer);
  EXPECT_EQ(old_copy.why_end(sent.note, {}, {}), "");
  executed[0].incarnation = 15;
  guard.check_executed(executed);
  EXPECT_EQ(old_copy.why_end(sent.note, {}, {}), explain_old_folder(peer));
  sent.note.clear();
  guard.check_executed(executed);
  EXPECT_TRUE(sent.note.empty());
}

}  // namespace
}  // namespace kvorum::replica

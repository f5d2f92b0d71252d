// A follower's requests for a read index: for its clients, and to learn how current it is, which
// MAXSTALE is compared with. Only an answer to its own question proves that, because other messages
// may have been delayed for any length of time.
#include <gtest/gtest.h>

#include "replica/applier.h"
#include "replica/log_writer.h"
#include "replica/raft_stage.h"
#include "replica/snapshotter.h"
#include "tests/command/command_fixture.h"
#include "tests/replica/lone_stages.h"
#include "tests/storage/fault_file_system.h"

namespace kvorum::replica {
namespace {

using raft::Index;
using raft::NodeId;
using raft::Term;

class RecordedPeers final : public PeerGateway {
 public:
  void send(NodeId, peer::Message message) override {
    const auto* envelope = std::get_if<raft::Envelope>(&message);
    if (envelope == nullptr) return;
    const auto* question = std::get_if<raft::ReadIndexRequest>(&envelope->message);
    if (question != nullptr) questions.push_back(*question);
  }
  void members_changed(const std::vector<raft::Member>&) override {}
  void send_snapshot(const raft::Member&, Index) override {}
  void removed() override {}
  void diverged(std::string) override {}
  void rebuilt() override {}

  std::vector<raft::ReadIndexRequest> questions;
};

class RecordedGrants final : public NoClients {
 public:
  void read_granted(uint32_t, uint64_t context, bool granted, Index) override {
    if (granted) contexts.push_back(context);
  }

  std::vector<uint64_t> contexts;
};

// A follower of node 2, driven by hand.
class Freshness : public testing::Test {
 protected:
  Freshness() {
    files_.make_folder("/d");
    storage::WalRecovery recovered;
    auto wal = storage::Wal::open(files_, {.folder = "/d/wal", .segment_bytes = 64 << 10}, Index(),
                                  recovered);
    writer_ = std::make_unique<LogWriter>(std::move(*wal), raft::HardState(), disk_, clock_, state_,
                                          clients_, waker_);
    raft::Recovered nothing;
    nothing.snapshot.configuration.voters = {NodeId(1), NodeId(2), NodeId(3)};
    for (uint64_t id : {1, 2, 3}) {
      nothing.snapshot.configuration.members.push_back({NodeId(id), "h:1", "h:2"});
    }
    raft_ = std::make_unique<RaftStage>(
        raft::Core({.id = NodeId(1), .election_timeout_ticks = 500}, nothing),
        replica::Incarnation{1, 0}, RaftStageOptions{}, clock_, state_, clients_, peers_, waker_);
    raft_->attach(*writer_, applier_);
    writer_->attach(*raft_, applier_);
    applier_.attach(*raft_, *writer_, snapshotter_);
  }

  void hear(raft::Message message) {
    raft_->post(RaftStage::FromPeer{
        NodeId(2), raft::Envelope{NodeId(2), NodeId(1), Term(1), std::move(message)}});
    turn();
  }
  void pass(uint64_t ms) {
    clock_.advance_ms(ms);
    raft_->post(RaftStage::Tick{});
    turn();
  }
  void turn() {
    while (raft_->drain() || writer_->drain() || applier_.drain()) {
    }
  }
  Monotonic up_to_date() const { return Monotonic(state_.up_to_date_ns.load()); }

  storage::FaultFileSystem files_;
  ManualClock clock_;
  NodeState state_;
  DiskWatch disk_{"/", state_};
  RecordedGrants clients_;
  RecordedPeers peers_;
  StillWaker waker_;
  command::testing::TestStore store_{command::testing::StoreKind::kMemory};
  Snapshotter snapshotter_{store_.get(), clock_, state_, clients_, waker_};
  Applier applier_{store_.get(), command::testing::test_table(), clock_, state_, clients_, waker_};
  std::unique_ptr<LogWriter> writer_;
  std::unique_ptr<RaftStage> raft_;
};

TEST_F(Freshness, IsNotProvedByAMessageOfTheLeader) {
  hear(raft::AppendRequest{.round = 1});
  EXPECT_EQ(up_to_date(), Monotonic(0));
}

TEST_F(Freshness, CountsFromTheQuestionThatTheLeaderAnswered) {
  hear(raft::AppendRequest{.round = 1});
  pass(60);
  ASSERT_EQ(peers_.questions.size(), 1U);
  const Monotonic asked = clock_.monotonic();
  clock_.advance_ms(30);
  hear(raft::ReadIndexReply{peers_.questions.front().context, true, Index(0)});
  EXPECT_EQ(up_to_date(), asked);
}

TEST_F(Freshness, WaitsUntilWhatWasCommittedIsApplied) {
  hear(raft::AppendRequest{.round = 1});
  pass(60);
  ASSERT_EQ(peers_.questions.size(), 1U);
  hear(raft::ReadIndexReply{peers_.questions.front().context, true, Index(1)});
  EXPECT_EQ(up_to_date(), Monotonic(0));
  auto entry = std::make_shared<raft::Entry>();
  entry->id = {Term(1), Index(1)};
  hear(raft::AppendRequest{.commit = Index(1), .entries = {entry}, .round = 2});
  EXPECT_GT(up_to_date(), Monotonic(0));
}

TEST_F(Freshness, DoesNotGoBackWithALateAnswer) {
  hear(raft::AppendRequest{.round = 1});
  pass(60);
  pass(60);
  ASSERT_EQ(peers_.questions.size(), 2U);
  hear(raft::ReadIndexReply{peers_.questions[1].context, true, Index(0)});
  hear(raft::ReadIndexReply{peers_.questions[0].context, true, Index(0)});
  EXPECT_EQ(up_to_date(), clock_.monotonic());
}

// A client's read has been forwarded, and has no answer yet.
class ForwardedRead : public Freshness {
 protected:
  static constexpr uint64_t kContext = 7;

  ForwardedRead() {
    hear(raft::AppendRequest{.round = 1});
    raft_->post(RaftStage::Read{.loop = 0, .context = kContext, .lease = false});
    turn();
  }

  // The stage's own requests are those for which the lease is sufficient.
  std::vector<uint64_t> requests() const {
    std::vector<uint64_t> numbers;
    for (const raft::ReadIndexRequest& question : peers_.questions) {
      if (!question.lease) numbers.push_back(question.context);
    }
    return numbers;
  }
  void link(NodeId peer) {
    raft_->post(RaftStage::Linked{peer});
    turn();
  }
  void grant(uint64_t request) { hear(raft::ReadIndexReply{request, true, Index(0)}); }
};

TEST_F(ForwardedRead, IsSentAgainWhenTheLinkToTheLeaderComesUp) {
  link(NodeId(3));
  ASSERT_EQ(requests().size(), 1U);
  link(NodeId(2));
  ASSERT_EQ(requests().size(), 2U);
  grant(requests()[1]);
  EXPECT_EQ(clients_.contexts, std::vector{kContext});
}

TEST_F(ForwardedRead, IsSentAgainLongBeforeALongElectionTimeout) {
  pass(990);
  ASSERT_EQ(requests().size(), 1U);
  pass(10);
  ASSERT_EQ(requests().size(), 2U);
  pass(990);
  ASSERT_EQ(requests().size(), 2U);
  grant(requests()[1]);
  EXPECT_EQ(clients_.contexts, std::vector{kContext});
  pass(1000);
  EXPECT_EQ(requests().size(), 2U);
}

TEST_F(ForwardedRead, IsGrantedOnceByWhicheverAnswerComesFirst) {
  link(NodeId(2));
  ASSERT_EQ(requests().size(), 2U);
  grant(requests()[0]);
  EXPECT_EQ(clients_.contexts, std::vector{kContext});
  grant(requests()[1]);
  EXPECT_EQ(clients_.contexts, std::vector{kContext});
}

}  // namespace
}  // namespace kvorum::replica

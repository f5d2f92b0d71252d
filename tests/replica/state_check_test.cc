// The leader of three members compares their states.
#include "replica/members/state_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "command/batch.h"

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr raft::NodeId kLeader{1};
constexpr raft::NodeId kSecond{2};
constexpr raft::NodeId kThird{3};

TEST(Judgement, TheMajorityOfAllMembersIsRight) {
  EXPECT_TRUE(judge({{kLeader, 7}, {kSecond, 7}}, 3).equal);
  EXPECT_THAT(judge({{kLeader, 7}, {kSecond, 7}, {kThird, 8}}, 3).wrong, ElementsAre(kThird));
  EXPECT_THAT(judge({{kLeader, 8}, {kSecond, 7}, {kThird, 7}}, 3).wrong, ElementsAre(kLeader));
}

TEST(Judgement, WithoutAMajorityNobodyIsWrong) {
  for (size_t members : {2, 3}) {
    const Judgement two = judge({{kLeader, 7}, {kSecond, 8}}, members);
    EXPECT_FALSE(two.equal);
    EXPECT_THAT(two.wrong, IsEmpty());
  }
  EXPECT_THAT(judge({{kLeader, 7}, {kSecond, 8}, {kThird, 9}}, 3).wrong, IsEmpty());
}

raft::Core make_core(std::vector<raft::NodeId> ids) {
  raft::CoreOptions options;
  options.id = kLeader;
  raft::Recovered nothing;
  raft::Configuration& configuration = nothing.snapshot.configuration;
  configuration.voters = {kLeader};
  configuration.level = FeatureLevel(1);
  for (raft::NodeId id : ids) {
    if (id != kLeader) configuration.learners.push_back(id);
    configuration.members.push_back({id, fmt::format("host{}:1", id), ""});
  }
  return raft::Core(options, nothing);
}

// Node 1 leads. The others are learners, so everything it proposes is committed immediately.
// `hash_of_` determines how each member answers a check.
class StateCheckTest : public testing::Test {
 protected:
  // Runs until the pass with this number has ended, or for `ticks`.
  void run(uint64_t pass, int ticks = 500) {
    while (check_.outcome().pass < pass && ticks-- > 0) step();
  }
  void step() {
    core_.tick();
    while (core_.has_ready()) {
      raft::Ready ready = core_.take_ready();
      if (ready.persist) core_.persisted(ready.persist->token);
      for (const raft::Envelope& envelope : ready.messages) answer(envelope);
      for (const raft::EntryPtr& entry : ready.committed) execute(*entry);
    }
    check_.advance(++tick_, 0);
  }
  void answer(const raft::Envelope& envelope) {
    const auto* append = std::get_if<raft::AppendRequest>(&envelope.message);
    if (append == nullptr || envelope.to == silent_) return;
    core_.step({envelope.to, kLeader, core_.term(),
                raft::AppendReply{.accepted = true,
                                  .round = append->round,
                                  .match = append->previous.index + append->entries.size(),
                                  .rejected = {},
                                  .conflict = {}}});
  }
  void execute(const raft::Entry& entry) {
    core_.applied(entry.id.index);
    if (entry.kind != raft::EntryKind::kCommands) return;
    const auto check = command::check_of(entry.data);
    ASSERT_TRUE(check);
    const int slice = check->from.empty() ? 0 : std::stoi(std::string(check->from));
    compared_.push_back(slice);
    for (const raft::Member& member : core_.configuration().members) {
      if (member.id == silent_) continue;
      if (member.id == kThird && tick_ < busy_until_) {
        check_.excuse(member.id, entry.id.index);
        continue;
      }
      const uint64_t hash = hash_of_(member.id, slice);
      if (member.id != kLeader) check_.reported(member.id, entry.id.index, hash);
      if (member.id != kLeader) continue;
      check_.reported_here(entry.id.index, hash, slice < 2 ? std::to_string(slice + 1) : "");
    }
  }

  raft::Core core_ = make_core({kLeader, kSecond, kThird});
  StateCheck check_{
      core_, [this](raft::NodeId member, const std::string&) { accused_.push_back(member); }};
  std::function<uint64_t(raft::NodeId, int slice)> hash_of_ = [](raft::NodeId, int) { return 7; };
  raft::NodeId silent_;
  uint64_t busy_until_ = 0;  // the third member
  std::vector<int> compared_;
  std::vector<raft::NodeId> accused_;
  uint64_t tick_ = 0;
};

TEST_F(StateCheckTest, ComparesSliceAfterSlice) {
  step();
  run(check_.request());
  EXPECT_TRUE(check_.outcome().equal);
  EXPECT_THAT(compared_, ElementsAre(0, 1, 2));
  EXPECT_GT(check_.equal_at(kThird), raft::Index());
}

TEST_F(StateCheckTest, BeginsByItselfWhenItIsTimeAndAfterALink) {
  for (int i = 0; i < 1000; ++i) step();
  EXPECT_THAT(compared_, IsEmpty());
  check_.set_interval(2000);
  for (int i = 0; i < 300; ++i) step();
  EXPECT_THAT(compared_, ElementsAre(0, 1, 2));
  // Not immediately, because the member has to answer first.
  check_.linked();
  for (int i = 0; i < 100; ++i) step();
  EXPECT_EQ(compared_.size(), 3u);
  for (int i = 0; i < 300; ++i) step();
  EXPECT_EQ(compared_.size(), 6u);
}

TEST_F(StateCheckTest, AccusesWhoDiffersTwice) {
  hash_of_ = [](raft::NodeId id, int slice) { return id == kThird && slice == 1 ? 8 : 7; };
  step();
  run(check_.request());
  EXPECT_FALSE(check_.outcome().equal);
  EXPECT_THAT(compared_, ElementsAre(0, 1, 1));
  EXPECT_THAT(accused_, ElementsAre(kThird));
  EXPECT_EQ(check_.equal_at(kThird), raft::Index());
}

TEST_F(StateCheckTest, ADifferenceThatIsNotFoundAgainIsForgotten) {
  hash_of_ = [this](raft::NodeId id, int) { return id == kThird && compared_.size() == 1 ? 8 : 7; };
  step();
  run(check_.request());
  EXPECT_TRUE(check_.outcome().equal);
  EXPECT_THAT(accused_, IsEmpty());
}

TEST_F(StateCheckTest, WithoutAMajorityItOnlyReports) {
  hash_of_ = [](raft::NodeId id, int) { return id.value(); };
  step();
  run(check_.request());
  EXPECT_THAT(check_.outcome().text, HasSubstr("no majority can say who is right"));
  EXPECT_THAT(accused_, IsEmpty());
}

TEST_F(StateCheckTest, AMemberThatIsBusyIsAskedAgainButNotForEver) {
  busy_until_ = 2000;
  step();
  run(check_.request(), 2100);
  EXPECT_TRUE(check_.outcome().equal);
  EXPECT_GT(check_.equal_at(kThird), raft::Index());
  busy_until_ = UINT64_MAX;
  run(check_.request(), 6000);
  EXPECT_THAT(check_.outcome().text, HasSubstr("no word in time from 3"));
}

TEST_F(StateCheckTest, AMemberThatIsGoneIsNotWaitedFor) {
  silent_ = kThird;
  for (int i = 0; i < 20; ++i) step();
  run(check_.request());
  EXPECT_TRUE(check_.outcome().equal);
  EXPECT_EQ(check_.equal_at(kThird), raft::Index());
}

}  // namespace
}  // namespace kvorum::replica

#include "replica/consensus/read_polls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/feature_level.h"
#include "tests/replica/lone_stages.h"

namespace kvorum::replica {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

class ReadPollsTest : public testing::Test, public NoClients, public NoPeers {
 protected:
  static constexpr uint64_t kLogEnd = 5;

  static raft::Core new_member() {
    raft::CoreOptions options;
    options.id = raft::NodeId(1);
    raft::Recovered recovered;
    recovered.hard_state = {raft::Term(1), raft::kNoNode, raft::Index(kLogEnd)};
    recovered.snapshot.last = {raft::Term(1), raft::Index(kLogEnd)};
    raft::Configuration& configuration = recovered.snapshot.configuration;
    configuration.level = kAnySize;
    for (uint64_t id = 1; id <= 3; ++id) {
      configuration.members.emplace_back().id = raft::NodeId(id);
      configuration.voters.emplace_back(id);
    }
    return {options, std::move(recovered)};
  }

  ReadPollsTest() {
    state_.applied_index.store(8);
    state_.visible_index.store(8);
  }
  void read_granted(uint32_t, uint64_t context, bool, raft::Index index) override {
    grants_.emplace_back(context, index.value());
  }
  void send(raft::NodeId to, peer::Message message) override {
    sent_[to.value()] = std::get<peer::Request>(message).words;
  }
  void pass(int ticks) {
    for (int i = 0; i < ticks; ++i, now_ += options_.tick) {
      ticks_.advance(core_, now_);
      polls_.advance();
    }
  }
  void answer(uint64_t member, const std::string& poll, uint64_t visible) {
    polls_.heard(raft::NodeId(member), {"visible", poll, std::to_string(visible)});
  }
  // Returns the name of the poll that a read with this index causes.
  std::string poll_for(uint64_t context, uint64_t index) {
    polls_.granted(0, context, raft::Index(index));
    pass(5);
    return sent_.at(2).at(1);
  }

  RaftStageOptions options_;
  Monotonic now_ = std::chrono::seconds(1);
  raft::Core core_ = new_member();
  Ticks ticks_{options_, now_};
  NodeState state_;
  ManualClock clock_;
  ReadPolls polls_{StageContext{core_, options_, ticks_, clock_, state_, *this, *this}, 7};
  std::vector<std::pair<uint64_t, uint64_t>> grants_;
  std::map<uint64_t, std::vector<std::string>> sent_;
};

TEST_F(ReadPollsTest, AreNotNeededForReadsThatAreSoonApplied) {
  polls_.granted(0, 1, raft::Index(9));
  pass(1);
  state_.applied_index.store(9);
  pass(10);
  EXPECT_THAT(sent_, IsEmpty());
}

TEST_F(ReadPollsTest, GrantTheHighestIndexThatAnyMemberHasShown) {
  const std::string poll = poll_for(1, 12);
  answer(2, poll, 10);
  answer(2, poll, 10);
  EXPECT_THAT(grants_, IsEmpty());
  answer(3, poll, 7);
  EXPECT_THAT(grants_, ElementsAre(Pair(1, 10)));
}

TEST_F(ReadPollsTest, CoverOnlyReadsThatCameBeforeThem) {
  const std::string first = poll_for(1, 9);
  polls_.granted(0, 2, raft::Index(9));
  for (const uint64_t member : {2U, 3U}) answer(member, first, 8);
  pass(1);
  for (const uint64_t member : {2U, 3U}) answer(member, first, 8);
  answer(2, sent_.at(2).at(1), 8);
  answer(3, sent_.at(3).at(1), 9);
  EXPECT_THAT(grants_, ElementsAre(Pair(1, 8)));
}

TEST_F(ReadPollsTest, AreRepeatedIfAnAnswerIsLost) {
  const std::string first = poll_for(1, 9);
  answer(2, first, 8);
  pass(60);
  const std::string second = sent_.at(2).at(1);
  EXPECT_NE(second, first);
  for (const uint64_t member : {2U, 3U}) answer(member, second, 8);
  EXPECT_THAT(grants_, ElementsAre(Pair(1, 8)));
}

TEST_F(ReadPollsTest, AreToldWhatAnEarlierRunMayHaveShown) {
  state_.visible_index.store(2);
  polls_.heard(raft::NodeId(2), {"poll", "x", std::to_string(kLogEnd)});
  EXPECT_THAT(sent_.at(2), ElementsAre("visible", "x", std::to_string(kLogEnd)));
}

TEST_F(ReadPollsTest, FailIfTheyMayLeaveOutAMember) {
  polls_.heard(raft::NodeId(2), {"poll", "x", std::to_string(kLogEnd - 1)});
  EXPECT_THAT(sent_.at(2), ElementsAre("visible", "x", std::to_string(UINT64_MAX)));
}

}  // namespace
}  // namespace kvorum::replica

#include "replica/members/term_history.h"

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "replica/members/lost_entries.h"
#include "tests/raft/cluster.h"
#include "tests/replica/lone_stages.h"

namespace kvorum::replica {
namespace {

// A committed log, and what its history said after each entry.
struct CommittedLog {
  // A leader's first entry repeats the stamp of the entry before it.
  void elect(uint64_t term) { add(raft::Term(term), stamp); }
  void write(UnixMillis at) { add(history.point().id.term, at); }
  void add(raft::Term term, UnixMillis at) {
    stamp = at;
    history.advance({.id = {term, history.point().id.index.next()}, .stamp = at, .data = {}});
    points.push_back(history.point());
  }
  void restart() { history = TermHistory(history.encode(), history.point().id, stamp); }

  TermHistory history;
  UnixMillis stamp = 0;
  std::vector<CommitPoint> points;
};

// Logs grow through elections and restarts. One branches off, as after a voter has lost its disk.
TEST(TermHistory, ExcludesExactlyTheEntriesOfAnotherBranch) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    std::mt19937_64 random(seed);
    UnixMillis now = 0;
    const auto grow = [&](CommittedLog& log) {
      for (uint64_t steps = random() % 20; steps > 0; --steps) {
        if (random() % 4 == 0) log.restart();
        if (random() % 4 == 0) log.elect(log.history.point().id.term.value() + 1 + random() % 2);
        log.write(++now);
      }
    };
    CommittedLog kept;
    kept.elect(1);
    grow(kept);
    CommittedLog lost = kept;
    const size_t common = kept.points.size();
    const uint64_t term = kept.history.point().id.term.value();
    // Half of the time, both branches use the same next term.
    if (random() % 2 == 0) lost.elect(term + 1);
    lost.write(++now);
    const CommitPoint first_lost = lost.history.point();
    kept.elect(term + 1);
    kept.write(++now);
    grow(kept);
    kept.restart();
    EXPECT_TRUE(kept.history.excludes(first_lost)) << seed;
    for (const CommitPoint& own : kept.points) EXPECT_FALSE(kept.history.excludes(own)) << seed;
    for (size_t i = 0; i < common; ++i) {
      EXPECT_FALSE(lost.history.excludes(kept.points[i])) << seed;
    }
  }
}

TEST(TermHistory, AMemberThatIsAheadIsOnlyExcludedByAnOlderTerm) {
  CommittedLog log;
  log.elect(3);
  log.write(10);
  EXPECT_TRUE(log.history.excludes({{raft::Term(2), raft::Index(9)}}));
  EXPECT_FALSE(log.history.excludes({{raft::Term(3), raft::Index(9)}, 10}));
  EXPECT_TRUE(log.history.excludes({{raft::Term(3), raft::Index(9)}, 11}));
  EXPECT_FALSE(log.history.excludes({{raft::Term(4), raft::Index(9)}, 11}));
}

TEST(TermHistory, KnowsNothingBeforeATakeoverAGapOrItsOldestTerm) {
  CommittedLog log;
  log.elect(1);
  log.elect(3);
  const CommitPoint lost{{raft::Term(2), raft::Index(2)}};
  ASSERT_TRUE(log.history.excludes(lost));

  TermHistory taken_over = log.history;
  taken_over.advance({.id = {raft::Term(9), raft::Index(1000)}, .data = {}});
  EXPECT_FALSE(taken_over.excludes(lost));
  EXPECT_FALSE(TermHistory(log.history.encode(), {raft::Term(5), raft::Index(9)}, 0)
                   .excludes({{raft::Term(4), raft::Index(5)}}));
  for (uint64_t term = 4; term < 4 + TermHistory::kTermsMax; ++term) {
    ASSERT_TRUE(log.history.excludes(lost));
    log.elect(term);
  }
  EXPECT_FALSE(log.history.excludes(lost));
}

struct RecordedNotes final : NoPeers {
  void send(raft::NodeId, peer::Message message) override {
    last = std::get<peer::Request>(message).words.front();
  }
  std::string last;
};

TEST(LostEntries, ASnapshotGoesOnlyToAMemberWhoseCommittedEntriesTheLeaderHas) {
  raft::Configuration configuration = raft::test::make_configuration({1});
  configuration.level = kFeatureLevelMax;
  configuration.learners = {raft::NodeId(2)};
  configuration.members.push_back({raft::NodeId(2), "b:1", ""});
  raft::Core core({.id = raft::NodeId(1)}, {{}, {{}, 0, configuration}, {}});
  core.tick();
  core.persisted(core.take_ready().persist.value().token);
  ASSERT_EQ(core.role(), raft::Role::kLeader);

  CommittedLog log;
  log.elect(1);
  log.write(10);
  log.elect(2);
  NodeState state;
  RecordedNotes sent;
  LostEntries leader(core, state, sent);
  leader.recall(log.history);
  const raft::NodeId member(2);
  const auto after = [&](const std::vector<std::string>& note) {
    leader.heard(member, note);
    leader.tick();
  };
  EXPECT_FALSE(leader.may_replace_state_of(member));
  EXPECT_EQ(sent.last, "committed?");
  after({"committed", "0", "1", "2", "10"});  // from before this leader's term
  EXPECT_FALSE(leader.may_replace_state_of(member));
  after({"committed", "1", "1", "2", "10"});
  EXPECT_TRUE(leader.may_replace_state_of(member));
  EXPECT_EQ(state.members_with_lost_entries.load(), 0U);

  after({"committed", "1", "1", "3", "10"});
  EXPECT_EQ(sent.last, "lost");
  EXPECT_FALSE(leader.may_replace_state_of(member));
  EXPECT_EQ(state.members_with_lost_entries.load(), 1U);
}

}  // namespace
}  // namespace kvorum::replica

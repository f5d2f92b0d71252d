#include "replica/members/known_incarnations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

namespace kvorum::replica {
namespace {

using ::testing::HasSubstr;

constexpr raft::NodeId kSelf(1);
constexpr raft::NodeId kOtherNode(2);

// Records that a batch of this incarnation was executed.
void learn(KnownIncarnations& known, const KnownIncarnations& node) {
  known.learn({kSelf, node.own().number, 1, raft::Index(9)});
}

// Returns why a member at `term`, whose log ends at `last`, must end because of `note`.
std::string answer(KnownIncarnations& known, const Note& note, uint64_t term, uint64_t last) {
  return known.why_end(note, raft::Term(term), raft::Index(last));
}

TEST(KnownIncarnations, ARestartIsNothingToStopFor) {
  KnownIncarnations other(kOtherNode, {7, 0});
  KnownIncarnations first(kSelf, {10, 0});
  learn(other, first);
  KnownIncarnations second(kSelf, {20, 10});
  // The other node has not learned of the new incarnation yet.
  EXPECT_EQ(answer(second, other.note_for(kSelf, raft::Term(3), raft::Index(5)), 3, 5), "");
  learn(other, second);
  EXPECT_EQ(answer(second, other.note_for(kSelf, raft::Term(3), raft::Index(5)), 4, 2), "");
}

TEST(KnownIncarnations, AFolderFromBeforeARunThatOthersHeardOfIsOld) {
  KnownIncarnations other(kOtherNode, {7, 0});
  KnownIncarnations later(kSelf, {20, 10});
  learn(other, later);
  for (const uint64_t number : {15u, 25u}) {
    KnownIncarnations restored(kSelf, {number, 10});
    EXPECT_THAT(answer(restored, other.note_for(kSelf, raft::Term(), raft::Index()), 0, 0),
                HasSubstr("RAFT REMOVE 1"));
    EXPECT_TRUE(restored.forgotten(20));
    EXPECT_FALSE(restored.forgotten(number));
    EXPECT_FALSE(restored.forgotten(10));
  }
}

TEST(KnownIncarnations, AFolderWithoutWhatItAcknowledgedIsOld) {
  const KnownIncarnations leader(kOtherNode, {7, 0});
  const Note note = leader.note_for(kSelf, raft::Term(3), raft::Index(5));
  KnownIncarnations known(kSelf, {20, 10});
  EXPECT_NE(answer(known, note, 3, 4), "");
  EXPECT_EQ(answer(known, note, 3, 5), "");
  // The node does not know the term in which it acknowledged entries.
  EXPECT_NE(answer(known, note, 2, 9), "");
  // In a later term, entries that were never committed may have been replaced.
  EXPECT_EQ(answer(known, note, 4, 4), "");
  // Nothing was acknowledged.
  EXPECT_EQ(answer(known, leader.note_for(kSelf, raft::Term(3), raft::Index()), 0, 0), "");
}

TEST(KnownIncarnations, ARunOnACopyOfAFolderDoesNotStopTheNode) {
  KnownIncarnations other(kOtherNode, {7, 0});
  const KnownIncarnations node(kSelf, {20, 10});
  const KnownIncarnations copy(kSelf, {30, 20});
  learn(other, node);
  EXPECT_EQ(other.why_end(copy.note_for(kOtherNode, raft::Term(), raft::Index()), {}, {}), "");
  EXPECT_EQ(node.why_end(other.note_for(kSelf, raft::Term(), raft::Index()), {}, {}), "");
  // Once the cluster has executed a batch of the copy, it relies on the copy.
  learn(other, copy);
  EXPECT_NE(node.why_end(other.note_for(kSelf, raft::Term(), raft::Index()), {}, {}), "");
}

TEST(KnownIncarnations, TheReplicatedStateRemembersIncarnations) {
  KnownIncarnations other(kOtherNode, {7, 0});
  other.learn({kSelf, 20, 1, raft::Index(9)});
  KnownIncarnations restored(kSelf, {15, 10});
  EXPECT_NE(answer(restored, other.note_for(kSelf, raft::Term(), raft::Index()), 0, 0), "");
}

TEST(KnownIncarnations, ToleratesWhatLaterVersionsAdd) {
  KnownIncarnations known(kSelf, {20, 10});
  EXPECT_TRUE(is_incarnation_note({"run", "1", "0", "0", "0", "more"}));
  EXPECT_EQ(answer(known, {"run", "1", "0", "0", "0", "more"}, 1, 1), "");
  EXPECT_EQ(answer(known, {"run", "x", "99", "0", "0"}, 1, 1), "");
  EXPECT_FALSE(is_incarnation_note({"checked", "1", "2"}));
  EXPECT_FALSE(is_incarnation_note({}));
}

TEST(Incarnations, AnOldCopyIsRecognizedAfterAnyNumberOfRestarts) {
  Incarnation copy = Incarnation().next(0, 10).next(10, 10);
  const Incarnation original = copy.next(10, 7).next(20, 18);
  for (int restarts = 0; restarts < 1000; ++restarts) {
    copy = copy.next(10, 10);
    ASSERT_TRUE(KnownIncarnations(raft::NodeId(1), copy).forgotten(original.number)) << restarts;
  }
  EXPECT_LE(copy.series.size(), 128U);
}

TEST(Incarnations, AFolderNeverDisownsOneOfItsOwn) {
  std::mt19937_64 random(1);
  Incarnation own;
  std::vector<uint64_t> used{0};
  for (size_t executed = 0; used.size() < 1500;) {
    if (random() % 150 == 0) executed = random() % used.size();  // a store can also go back
    if (random() % 100 == 0) used.push_back(own.number += 1);    // an older version has run
    own = own.next(used[executed], 1 + random() % 100);
    used.push_back(own.number);
    const KnownIncarnations known(raft::NodeId(1), own);
    for (const uint64_t number : used) ASSERT_FALSE(known.forgotten(number)) << number;
  }
}

}  // namespace
}  // namespace kvorum::replica

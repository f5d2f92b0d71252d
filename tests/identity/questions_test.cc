#include "identity/questions.h"

#include <gtest/gtest.h>

#include <string>

#include "replica/members/administration.h"
#include "replica/members/feature_levels.h"

namespace kvorum::identity {
namespace {

void expect_failure(const std::string& text, QuestionError::Kind kind, bool is_refusal,
                    peer::AskError::Kind how = peer::AskError::Kind::kOther) {
  const QuestionError error = classify_failure({Error{text}, how});
  EXPECT_EQ(error.kind, kind) << text;
  EXPECT_EQ(error.is_refusal(), is_refusal) << text;
  EXPECT_EQ(error.message, text);
}

TEST(Questions, RecognizeTheRefusalsOfThisVersion) {
  using Kind = QuestionError::Kind;
  expect_failure(replica::removed_before(raft::NodeId(UINT64_MAX)), Kind::kRemoved, true);
  expect_failure(replica::too_old_to_join(raft::NodeId(7), FeatureLevel(0), FeatureLevel(2)),
                 Kind::kRefused, true);
  expect_failure("ERR node 7 has another address", Kind::kRefused, true);
}

// These texts are part of the peer protocol.
TEST(Questions, RecognizeTheRefusalsOfReleasedVersions) {
  using Kind = QuestionError::Kind;
  expect_failure("ERR unknown question; is the asker of a newer version?", Kind::kUnknownQuestion,
                 true);
  expect_failure("ERR the cluster is at feature level 1, and", Kind::kRefused, true);
  expect_failure(
      "ERR node 7 was removed from the cluster: it can join again as another node, with an "
      "empty folder and --join",
      Kind::kRemoved, true);
}

TEST(Questions, TellPassingFailuresFromRefusals) {
  using Kind = QuestionError::Kind;
  expect_failure("CLUSTERDOWN there is no leader", Kind::kNoLeader, false);
  expect_failure("TRYAGAIN that node has just founded its cluster", Kind::kUnavailable, false);
  expect_failure("there is no answer: ERR it was removed", Kind::kUnavailable, false);
  expect_failure("host:1 did not answer in time", Kind::kLate, false, peer::AskError::Kind::kLate);
  expect_failure("host:1 refuses: wrong peer secret", Kind::kUnavailable, false);
  expect_failure("can't connect", Kind::kSilence, false, peer::AskError::Kind::kSilence);
}

}  // namespace
}  // namespace kvorum::identity

#include <gmock/gmock.h>

#include <map>

#include "cli/agent/members.h"

namespace kvorum::cli::agent {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;

constexpr const char* kA = "10.0.0.1:1";
constexpr const char* kB = "10.0.0.2:1";
constexpr const char* kC = "10.0.0.3:1";

std::string preferred_by(int agent, std::vector<std::string> all) {
  Members members({kA}, {});
  members.learn({kA, kA, kA, std::move(all)}, std::to_string(agent), {});
  return members.take_move(kA, seconds(10)).value_or(kA);
}

TEST(Members, AgentsSpreadEvenlyAndMoveOnlyToANewMember) {
  std::map<std::string, int> agents;
  for (int agent = 0; agent < 900; ++agent) {
    const std::string after = preferred_by(agent, {kA, kB, kC});
    ++agents[after];
    EXPECT_TRUE(after == kC || after == preferred_by(agent, {kB, kA}));
  }
  for (const char* member : {kA, kB, kC}) EXPECT_NEAR(agents[member], 300, 50);
}

TEST(Members, AreTriedInACircle) {
  const Members members({kA, kB}, {kC, kB, "no address"});
  EXPECT_THAT(members.order("", ""), ElementsAre(kA, kB, kC));
  EXPECT_THAT(members.order(kB, ""), ElementsAre(kB, kC, kA));
  EXPECT_THAT(members.order("", kB), ElementsAre(kC, kA, kB));
}

TEST(Members, AreNotLearnedThroughAProxyOrOnAnotherMachinesLoopback) {
  Members members({"db:1"}, {});
  EXPECT_FALSE(members.learn({"db:1", "192.0.2.1:1", kA, {kA, kB}}, "id", {}));
  EXPECT_TRUE(members.learn({"db:1", kA, kA, {kA, kB, "127.0.0.1:1"}}, "id", {}));
  EXPECT_THAT(members.order("db:1", ""), ElementsAre("db:1", kB));
}

TEST(Members, OneThatHasFailedRests) {
  Members members({kA}, {});
  members.learn({kA, kA, kA, {kB}}, "id", {});
  EXPECT_EQ(members.take_move(kA, seconds(1)), std::nullopt);
  members.note_failure(kB, seconds(1));
  EXPECT_EQ(members.take_move(kA, seconds(100)), std::nullopt);
  EXPECT_EQ(members.take_move(kA, seconds(200)), kB);
  EXPECT_EQ(members.take_move(kA, seconds(202)), std::nullopt);
}

}  // namespace
}  // namespace kvorum::cli::agent

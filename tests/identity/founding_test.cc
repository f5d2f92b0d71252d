#include "identity/founding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/splitmix64.h"

namespace kvorum::identity {
namespace {

using Lists = std::vector<std::vector<size_t>>;

// Nodes that ask one address at a time, in a random order. Until `calm`, they also restart and
// miss answers. Returns how many clusters were founded, or -1 if a node is still waiting.
int clusters_founded(const Lists& lists, uint64_t seed) {
  struct Machine {
    std::optional<Founding> founding;
    std::vector<Founding::Answer> answers;
    std::string cluster;
  };
  std::vector<Machine> machines(lists.size());
  int founded = 0;
  for (int step = 0; step < 1000; ++step) {
    const bool calm = step > 300;
    const size_t at = splitmix64(seed) % machines.size();
    Machine& machine = machines[at];
    if (!machine.cluster.empty()) continue;
    if (!machine.founding || (!calm && splitmix64(seed) % 12 == 0)) {
      machine.founding.emplace(splitmix64(seed));
      machine.answers.clear();
    } else if (machine.answers.size() < lists[at].size()) {
      const Machine& asked = machines[lists[at][machine.answers.size()]];
      Founding::Answer& answer = machine.answers.emplace_back();
      if (!calm && splitmix64(seed) % 20 == 0) continue;
      if (asked.founding) answer.says = asked.founding->own();
      if (!asked.cluster.empty()) answer.says = Founding::InCluster{asked.cluster};
    } else {
      const auto verdict = machine.founding->end_round(std::exchange(machine.answers, {}));
      if (const auto* in = std::get_if<Founding::InCluster>(&verdict))
        machine.cluster = in->cluster;
      if (std::holds_alternative<Founding::Found>(verdict)) {
        machine.cluster = std::to_string(++founded);
      }
    }
  }
  const bool waits =
      std::ranges::any_of(machines, [](const Machine& each) { return each.cluster.empty(); });
  return waits && founded <= 1 ? -1 : founded;
}

TEST(Founding, UsualListsGiveExactlyOneCluster) {
  const std::vector<Lists> forms = {{{0, 1, 2}, {0, 1, 2}, {2, 1, 0}},
                                    {{1, 2}, {0, 2}, {0, 1}},
                                    {{0}, {0}, {0}},
                                    {{0, 1, 2}, {0}, {0}},
                                    {{0, 1}, {0, 1}, {0, 1}},
                                    {{1}, {0}}};
  for (size_t form = 0; form < forms.size(); ++form) {
    for (uint64_t seed = 0; seed < 300; ++seed) {
      ASSERT_EQ(clusters_founded(forms[form], seed), 1) << "form " << form << ", seed " << seed;
    }
  }
}

TEST(Founding, NodesThatListOnlyACommonThirdNeverFoundTwoClusters) {
  for (const Lists& lists : {Lists{{2}, {2}, {0}}, Lists{{1}, {2}, {0}}, Lists{{2}, {2}, {0, 1}}}) {
    for (uint64_t seed = 0; seed < 300; ++seed) ASSERT_LE(clusters_founded(lists, seed), 1) << seed;
  }
}

TEST(Founding, WaitsForASilentNodeUnlessAnotherOneIsAMember) {
  Founding founding(1);
  std::vector<Founding::Answer> answers = {{"a", Founding::Empty{2, {1, 2}}},
                                           {"b", Founding::Silent{"b is down"}}};
  EXPECT_EQ(std::get<Founding::Wait>(founding.end_round(answers)).why, "b is down");
  answers[0].says = Founding::InCluster{"old"};
  EXPECT_EQ(std::get<Founding::InCluster>(founding.end_round(answers)).cluster, "old");
}

TEST(Founding, DoesNotChooseBetweenTwoClusters) {
  const std::vector<Founding::Answer> answers = {{"a", Founding::InCluster{"one"}},
                                                 {"b", Founding::InCluster{"two"}}};
  EXPECT_THAT(std::get<Founding::Wait>(Founding(1).end_round(answers)).why,
              testing::HasSubstr("a belongs to cluster one, but b to cluster two"));
}

TEST(Founding, RefusesMalformedAnswers) {
  EXPECT_EQ(decode_empty(encode(Founding::Empty{7, {3, 7}}))->circle, (std::set<uint64_t>{3, 7}));
  EXPECT_EQ(decode_empty(encode(Founding::Empty{7, {}}))->token, 7u);
  for (const char* text : {"", "x", "7 3 x 4"}) EXPECT_FALSE(decode_empty(text)) << text;
}

TEST(Founding, AReplicaLeavesTheFoundingToTheOthers) {
  Founding replica(1, true);
  Founding other(UINT64_MAX);
  const auto round = [&](Founding& node) {
    return node.end_round(std::vector<Founding::Answer>{{"a", replica.own()}, {"b", other.own()}});
  };
  round(other);
  EXPECT_TRUE(std::holds_alternative<Founding::Wait>(round(replica)));
  EXPECT_TRUE(std::holds_alternative<Founding::Found>(round(other)));
}

}  // namespace
}  // namespace kvorum::identity

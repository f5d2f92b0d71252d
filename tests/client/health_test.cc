#include "client/health.h"

#include <gtest/gtest.h>

#include "client/instance.h"

namespace kvorum::client {
namespace {

TEST(InstanceDetails, AreReadInAnyLetterCase) {
  const auto details = InstanceDetails::of(
      R"({"Tags":["a","b"],"meta":{"v":2,"a":"x"},"PRIORITY":0,"weight":65535,"ttl":5,"own":[]})");
  EXPECT_EQ(details.tags, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(details.meta, (TextPairs{{"a", "x"}, {"v", "2"}}));
  EXPECT_EQ(details.priority, 0);
  EXPECT_EQ(details.weight, 65535);
  EXPECT_EQ(details.ttl_s, 5U);
  EXPECT_EQ(details.problem, "");
}

TEST(InstanceDetails, HaveFourKindsOfChecks) {
  const auto details = InstanceDetails::of(R"({"checks":[
      {"http":"/up","headers":{"A":["1","2"]},"failures":3},{"tcp":true,"id":"port"},
      {"ttl_ms":50},{"external":true,"initial":"warning"}]})");
  using enum Check::Kind;
  const TextPairs headers{{"A", "1"}, {"A", "2"}};
  const std::vector<Check> expected{
      {.kind = kHttp, .id = "1", .target = "/up", .headers = headers, .failures = 3},
      {.kind = kTcp, .id = "port"},
      {.kind = kTtl, .id = "3", .ttl_ms = 50},
      {.kind = kExternal, .id = "4", .initial = Health::kWarning}};
  EXPECT_EQ(details.checks, expected);
}

TEST(InstanceDetails, IgnoreAndNameMembersOfAnotherForm) {
  const std::pair<std::string, std::string> cases[] = {{"weight", "65536"},
                                                       {"weight", "-1"},
                                                       {"weight", "1.5"},
                                                       {"tags", R"("a")"},
                                                       {"meta", "[1]"},
                                                       {"checks", R"({"tcp":true})"},
                                                       {"checks", R"([{"script":"true"}])"}};
  for (const auto& [name, value] : cases) {
    const auto details = InstanceDetails::of(fmt::format(R"({{"{}":{}}})", name, value));
    EXPECT_NE(details.problem.find(name), std::string::npos) << value;
    EXPECT_EQ(details.weight, 1);
    EXPECT_TRUE(details.tags.empty() && details.meta.empty() && details.checks.empty()) << value;
  }
}

TEST(InstanceDetails, AreLimitedInSizeButNotInDepth) {
  const auto weight_beside_nesting = [](size_t depth) {
    const std::string nested = std::string(depth, '[') + std::string(depth, ']');
    return InstanceDetails::of(fmt::format(R"({{"own":{},"weight":7}})", nested)).weight;
  };
  EXPECT_EQ(weight_beside_nesting(8000), 7);
  EXPECT_EQ(weight_beside_nesting(kNodeBytesMax / 2), 1);
}

TEST(Health, AnIdCannotNameAnotherKey) {
  EXPECT_EQ(leaf_of({.id = "_maintenance"}), "%5Fmaintenance");
  EXPECT_EQ(leaf_of({.id = "a/_b%2F"}), "a%2F_b%252F");
  EXPECT_EQ(HealthPath::parse("_health/web/eu/a/1")->subject, "web/eu/a");
  EXPECT_FALSE(HealthPath::parse("_health/_checker"));
  EXPECT_FALSE(HealthPath::parse("web/a/1"));
}

TEST(Health, FollowsFromTheKindOfACheckAndItsStoredState) {
  const auto checks = InstanceDetails::of(R"({"checks":[{"tcp":true},{"ttl_ms":1}]})").checks;
  EXPECT_EQ(CheckState::of(checks[0], std::nullopt).text(), "passing");
  EXPECT_EQ(CheckState::of(checks[1], std::nullopt).text(), "critical TTL expired");
  EXPECT_EQ(CheckState::of(checks[1], "passing").text(), "passing");
  EXPECT_EQ(CheckState::of(checks[0], "warning a bit slow").text(), "warning a bit slow");
  EXPECT_TRUE(CheckState::of(checks[1], "fine").text().starts_with("critical the state must"));
}

}  // namespace
}  // namespace kvorum::client

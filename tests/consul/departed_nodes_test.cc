#include "frontend/consul/agents/departed_nodes.h"

#include <gtest/gtest.h>

#include "frontend/consul/agents/claims.h"
#include "offline_registry.h"

namespace kvorum::consul::agents {
namespace {

struct Departed : ::testing::Test, registry::OfflineRegistry {
  void beat(const Claim& claim) {
    registry::Edit edit(index);
    draft_claim(edit, index.layout(), claim);
    run(*plan_heartbeat(edit, index, claim.name));
  }
  void lapse(const std::string& node) {
    run({.expected = {},
         .commands = {{"DEL", renewal_of(index.layout(), node)[1]}},
         .renewal = {}});
  }
  void tick(Monotonic time) {
    now += time;
    for (const registry::Plan& plan : departed.look(index, {"member"}, now)) run(plan);
  }

  DepartedNodes departed;
  Monotonic now{0};
};

TEST_F(Departed, AnAgentGoesWithItsInstancesButAMemberStays) {
  for (const char* name : {"agent", "member", "returns"}) {
    beat({name, name, "192.0.2.1"});
    set(fmt::format("services/web/a@{}", name), R"({"host":"192.0.2.1","consul":{}})");
    lapse(name);
  }
  tick({});
  beat({"returns", "returns", "192.0.2.1"});
  tick(kDeadAgentStays / 2);
  lapse("returns");
  EXPECT_EQ(index.instances_of("web").size(), 3U);
  tick(kDeadAgentStays / 2);
  EXPECT_EQ(index.node("agent"), nullptr);
  EXPECT_EQ(index.instances_of("web").size(), 2U);
}

TEST_F(Departed, TheNameOfACallerGoesOnceNothingUsesIt) {
  for (const char* name : {"idle", "busy"}) {
    set(fmt::format("services/_nodes/{}", name),
        R"({"consul":{"address":"192.0.2.1","caller":"host.example"}})");
  }
  set("services/_nodes/external", R"({"consul":{"address":"192.0.2.2"}})");
  set("services/web/a@busy", R"({"host":"192.0.2.1","consul":{}})");
  tick({});
  tick(kUnusedNameStays);
  EXPECT_EQ(index.node("idle"), nullptr);
  EXPECT_NE(index.node("busy")->record, nullptr);
  EXPECT_NE(index.node("external"), nullptr);
}

TEST_F(Departed, OnlyAnAgentThatInsistsTakesTheNodeOfADeadMachine) {
  beat({"web", "first", "192.0.2.1"});
  Claim other{"web", "second", "192.0.2.2", 0, true};
  EXPECT_FALSE(may_claim(index, other));
  lapse("web");
  EXPECT_TRUE(may_claim(index, other));
  other.insists = false;
  EXPECT_EQ(free_name_for(index, other), "web-192-0-2-2");
}

TEST_F(Departed, AnAgentLeavesTheNodeOfAStoppedMemberOnItsMachineAlone) {
  beat({"web", "member", "192.0.2.1", 6379});
  lapse("web");
  EXPECT_FALSE(may_claim(index, {"web", "agent", "192.0.2.1"}));
  EXPECT_TRUE(may_claim(index, {"web", "next member", "192.0.2.1", 6379}));
}

}  // namespace
}  // namespace kvorum::consul::agents

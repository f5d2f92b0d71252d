// What callers and their sessions find on the nodes of their machine.
#include <gtest/gtest.h>

#include "frontend/consul/agents/claims.h"
#include "frontend/consul/kv/session_conditions.h"
#include "offline_registry.h"

namespace kvorum::consul::registry {
namespace {

constexpr const char* kLocal = "127.0.0.1";
constexpr const char* kServiceRoute = "/v1/agent/service/register";
constexpr const char* kCheckRoute = "/v1/agent/check/register";

struct OwnNodes : ::testing::Test, OfflineRegistry {
  void claim(const std::string& name) {
    Edit edit(index);
    agents::draft_claim(edit, index.layout(), {name, "id", "192.0.2.1"});
    agents::restart_probes_if_failed(edit, index, name);
    run(*agents::plan_heartbeat(edit, index, name));
  }
  void become_agent() {
    claim("own");
    machines[kLocal] = {{"own", config.consul.node_name}, "192.0.2.1", false, true};
  }
  bool is_valid(const Session& session) const {
    return std::ranges::all_of(conditions_of(session),
                               [this](const auto& each) { return each.test(index).has_value(); });
  }
};

TEST_F(OwnNodes, ACheckOfTheCommonNodeStaysThere) {
  constexpr std::string_view kCheck = R"({"Name":"disk","TTL":"1s"})";
  ASSERT_TRUE(put(kLocal, kCheckRoute, kCheck));
  become_agent();
  ASSERT_TRUE(put(kLocal, kCheckRoute, kCheck));
  ASSERT_TRUE(put(kLocal, "/v1/agent/check/pass/disk"));
  EXPECT_TRUE(index.failing().empty());
}

TEST_F(OwnNodes, AnInstanceMovesToTheMembersNodeOnceNoSessionNeedsIt) {
  constexpr std::string_view kService = R"({"Name":"db","Check":{"TTL":"1s"}})";
  ASSERT_TRUE(put(kLocal, kServiceRoute, kService));
  become_agent();
  for (const auto& [needed, node] : {std::pair("db", "kvorum"), std::pair("", "own")}) {
    id_with_sessions = needed;
    ASSERT_TRUE(put(kLocal, kServiceRoute, kService));
    ASSERT_EQ(index.instances_of("db").size(), 1U);
    EXPECT_EQ((*index.instances_of("db").begin())->node, node);
  }
}

TEST_F(OwnNodes, TheProbesOfAFailedNodeStartOver) {
  become_agent();
  ASSERT_TRUE(
      put(kLocal, kServiceRoute, R"({"Name":"db","Check":{"TCP":"10.0.0.1:1","Interval":"1s"}})"));
  const client::Record& db = **index.instances_of("db").begin();
  set(db.key_of("service:db"), "passing connected");
  claim("own");
  EXPECT_EQ(index.health_of(db), client::Health::kPassing);
  run({{}, {client::Request{"DEL", "services/_health/_nodes/own/serfHealth"}}, {}});
  claim("own");
  EXPECT_TRUE(agents::is_alive(*index.node("own")));
  EXPECT_EQ(index.health_of(db), client::Health::kCritical);
}

TEST_F(OwnNodes, ASessionEndsWithAnAgentThatIsNamedAfterItsAddress) {
  claim("192.0.2.1");
  Session session = *Session::parse(R"({"Node":"192.0.2.1"})");
  bind_session(session, index, caller("192.0.2.1").machine, rights);
  EXPECT_TRUE(is_valid(session));
  set("services/_health/_nodes/192.0.2.1/serfHealth", "critical");
  EXPECT_FALSE(is_valid(session));
}

TEST_F(OwnNodes, AnOlderServiceCannotTakeOverTheCheckOfASession) {
  ASSERT_TRUE(put(kLocal, kServiceRoute, R"({"Name":"tenant"})"));
  ASSERT_TRUE(put(kLocal, kServiceRoute,
                  R"({"Name":"db","Check":{"CheckID":"alive","TTL":"1s","Status":"passing"}})"));
  set("services/tenant/tenant",
      R"({"host":"127.0.0.1","consul":{},"checks":[{"id":"alive","ttl_ms":1}]})");
  Session session = *Session::parse(R"({"Checks":["alive"]})");
  bind_session(session, index, caller(kLocal).machine, rights);
  EXPECT_TRUE(is_valid(session));
}

}  // namespace
}  // namespace kvorum::consul::registry

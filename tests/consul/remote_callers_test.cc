// The process tests can only call from loopback.
#include <gtest/gtest.h>

#include "offline_registry.h"

namespace kvorum::consul::registry {
namespace {

constexpr const char* kRegister = "/v1/agent/service/register";
constexpr const char* kOne = "192.0.2.1";
constexpr const char* kTwo = "192.0.2.2";

struct RemoteCallers : ::testing::Test, OfflineRegistry {
  std::string passing_hosts() const {
    std::string hosts;
    for (const Record* instance : index.instances_of("web")) {
      if (index.health_of(*instance) == client::Health::kPassing) hosts += instance->address;
    }
    return hosts;
  }
};

TEST_F(RemoteCallers, KeepTheirOwnInstancesUnderOneId) {
  for (const char* host : {kOne, kTwo}) {
    ASSERT_TRUE(put(host, kRegister, R"({"Name":"web","Check":{"TTL":"1s"}})"));
  }
  ASSERT_TRUE(put(kTwo, "/v1/agent/check/pass/service:web"));
  EXPECT_EQ(passing_hosts(), kTwo);
  ASSERT_TRUE(put(kTwo, "/v1/agent/service/deregister/web"));
  EXPECT_EQ(index.node(kTwo), nullptr);
  EXPECT_NE(index.string_at("services/web/web@192.0.2.1"), nullptr);
}

TEST_F(RemoteCallers, CannotRemoveEachOthersInstancesThroughTheAgent) {
  ASSERT_TRUE(put(kOne, kRegister, R"({"Name":"web","Address":"one.example"})"));
  ASSERT_TRUE(put(kTwo, kRegister, R"({"Name":"web","Address":"two.example"})"));
  ASSERT_TRUE(put(kTwo, "/v1/agent/service/deregister/web"));
  const auto again = put(kTwo, "/v1/agent/service/deregister/web");
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error().status, 404);
  EXPECT_EQ(passing_hosts(), "one.example");
}

TEST_F(RemoteCallers, CanShareOneAgent) {
  config.consul.shared_agent = true;
  ASSERT_TRUE(put(kOne, kRegister, R"({"Name":"web","Check":{"TTL":"1s"}})"));
  ASSERT_TRUE(put(kOne, kRegister, R"({"Name":"web","Address":"web.example"})"));
  ASSERT_TRUE(put(kTwo, "/v1/agent/check/pass/service:web"));
  EXPECT_EQ(passing_hosts(), "web.example");
  EXPECT_EQ(index.instances_of("web").size(), 1U);
}

TEST_F(RemoteCallers, MeanThemselvesByLocalhost) {
  ASSERT_TRUE(put(kOne, kRegister, R"({"Name":"web","Checks":[
      {"HTTP":"http://localhost:81/localhost","Interval":"1s"},
      {"TCP":"[::1]:82","Interval":"1s"}, {"TCP":"localhost.example:83","Interval":"1s"}]})"));
  const auto details = client::InstanceDetails::of((*index.instances_of("web").begin())->value);
  ASSERT_EQ(details.checks.size(), 3U);
  EXPECT_EQ(details.checks[0].target, "http://192.0.2.1:81/localhost");
  EXPECT_EQ(details.checks[1].target, "192.0.2.1:82");
  EXPECT_EQ(details.checks[2].target, "localhost.example:83");
}

TEST_F(RemoteCallers, PutOnlyTheirOwnNodeIntoMaintenance) {
  ASSERT_TRUE(put(kOne, kRegister, R"({"Name":"web"})"));
  ASSERT_TRUE(put(kOne, "/v1/agent/maintenance?enable=true"));
  ASSERT_EQ(index.failing().size(), 1U);
  EXPECT_EQ((*index.failing().begin())->node, kOne);
}

}  // namespace
}  // namespace kvorum::consul::registry

#include "frontend/dns/consul_domain.h"

#include <gtest/gtest.h>

#include "wire.h"

namespace kvorum::dns {
namespace {

using namespace std::chrono_literals;

class ConsulAnswers : public testing::Test, public Model {
 protected:
  Reply ask(std::string_view name, uint16_t type = KNOT_RRTYPE_A, uint16_t udp_bytes = 0,
            ReplyLimit limit = {}) {
    const auto may_see = [](const client::Record& record) {
      return (record.is_node() ? record.node : record.service) != "secret";
    };
    return Reply(
        domain_.answer(query_of(name, type, udp_bytes), limit, registry, options_, may_see));
  }

  ConsulDomain domain_;
  ConsulDnsOptions options_;
};

TEST(ConsulOptions, SurviveAsOneLine) {
  const ConsulDnsOptions options{"a.b", "c",  "d c\r\n",    {{"w=&%*", 5s}, {"*", 1s}},
                                 7s,    true, true,         9,
                                 2,     true, {1, 2, 3, 4}, false};
  EXPECT_TRUE(std::ranges::all_of(options.encode(), [](char c) { return c > ' ' && c <= '~'; }));
  EXPECT_EQ(ConsulDnsOptions::decode(options.encode() + "&later=x").value(), options);
  for (const char* bad : {"domain=", "domain=a..b", "x", "node_ttl=-1", "ttl.a=4000000000", "a=%4",
                          "soa_min_ttl=4000000000"})
    EXPECT_FALSE(ConsulDnsOptions::decode(bad)) << bad;
}

TEST(ConsulOptions, OfOlderAgentsGetTheDefaults) {
  const char* line =
      "domain=consul&alt_domain=&datacenter=dc1&node_ttl=0&only_passing=0&enable_truncate=0"
      "&udp_answer_limit=3&a_record_limit=0&has_recursors=0";
  EXPECT_EQ(ConsulDnsOptions::decode(line).value(), ConsulDnsOptions());
  EXPECT_TRUE(ConsulDnsOptions().encode().starts_with(line));
}

TEST_F(ConsulAnswers, HaveTheGivenTimesInTheirSoa) {
  options_.soa = {1, 2, 3, 4};
  const std::string soa = ask("consul", KNOT_RRTYPE_SOA).answers.at(0);
  EXPECT_TRUE(soa.starts_with("4 ns.consul. ") && soa.ends_with(" 1 2 3 4")) << soa;
}

TEST_F(ConsulAnswers, AddTheMetadataOfNodesUnlessAskedNotTo) {
  set("_nodes/n", R"({"meta":{"a":"b"},"consul":{"address":"10.0.0.1"}})");
  set("web/a@n", R"({"host":"10.0.0.1","port":80,"consul":{"node_address":true}})");
  for (const size_t texts : {1U, 0U}) {
    options_.additional_node_meta = texts == 1;
    EXPECT_EQ(ask("n.node.consul").additional, texts);
    EXPECT_EQ(ask("web.service.consul", KNOT_RRTYPE_SRV).additional, 1 + texts);
    EXPECT_EQ(ask("n.node.consul", KNOT_RRTYPE_TXT).answers, Texts{R"(0 "a=b")"});
  }
}

TEST_F(ConsulAnswers, PreferTheTaggedAddressesThatTheCallerMaySee) {
  const std::string tagged = R"({"a\"lan_ipv6":"::9","lan_ipv6":"::1","wan_ipv4":"10.9.9.9"})";
  for (const std::string node : {"n", "secret"}) {
    set("_nodes/" + node, R"({"consul":{"address":"10.0.0.1","tagged_addresses":)" + tagged + "}}");
    set(fmt::format("on-{0}/a@{0}", node),
        R"({"host":"10.0.0.1","port":80,"consul":{"node_address":true}})");
  }
  for (const char* name : {"n.node.consul", "on-n.service.consul"}) {
    EXPECT_EQ(ask(name).answers, Texts{"0 10.0.0.1"});
    EXPECT_EQ(ask(name, KNOT_RRTYPE_AAAA).answers, Texts{"0 ::1"});
  }
  EXPECT_EQ(ask("on-secret.service.consul", KNOT_RRTYPE_AAAA).answers, Texts{});
  set("web/a@n", R"({"host":"10.0.0.2","port":80,"consul":{"tagged_addresses":
      {"lan_ipv6":{"Port":1,"Address":"::2"},"lan_ipv4":{"Address":"10.0.0.3"}}}})");
  EXPECT_EQ(ask("web.service.consul").answers, Texts{"0 10.0.0.3"});
  EXPECT_EQ(ask("web.service.consul", KNOT_RRTYPE_AAAA).answers, Texts{"0 ::2"});
}

TEST_F(ConsulAnswers, KnowOneDatacenterNamespaceAndPartition) {
  add_instances("web", 1);
  for (const std::string name : {"web.service.", "kvorum.node.", "_web._tcp."}) {
    const uint16_t type = name.starts_with('_') ? KNOT_RRTYPE_SRV : KNOT_RRTYPE_A;
    for (const char* rest : {"DC1.dc", "default.ns", "default.ns.default.ap.dc1.dc"}) {
      EXPECT_EQ(ask(name + rest + ".consul", type).answers.size(), 1U) << name << rest;
    }
    for (const char* rest : {"dc2.dc", "a.ns", "a.ap", "dc1.peer", "default.sg", "dc1.dc.a"}) {
      EXPECT_EQ(ask(name + rest + ".consul", type).code, KNOT_RCODE_NXDOMAIN) << name << rest;
    }
  }
}

TEST_F(ConsulAnswers, TakeTheirTtlFromTheBestMatch) {
  options_.service_ttl = {{"*", 1s}, {"w*", 2s}, {"web", 3s}, {"web*", 4s}};
  options_.node_ttl = 5s;
  int ttl = 0;
  for (const std::string service : {"db", "www", "web", "web2"}) {
    add_instances(service, 1);
    EXPECT_EQ(ask(service + ".service.consul").answers, Texts{fmt::format("{} 10.0.0.0", ++ttl)});
  }
  EXPECT_EQ(ask("kvorum.node.consul").answers, Texts{"5 127.0.0.1"});
}

TEST_F(ConsulAnswers, StayInTheDomainOfTheQuestion) {
  options_.alt_domain = "alt.consul";
  add_instances("web", 1);
  EXPECT_EQ(ask("web.service.alt.consul", KNOT_RRTYPE_SRV).answers,
            Texts{"0 1 1 80 0a000000.addr.dc1.alt.consul."});
  EXPECT_EQ(ask("web.service.example").code, KNOT_RCODE_REFUSED);
  EXPECT_EQ(ask("9.9.0.10.in-addr.arpa", KNOT_RRTYPE_PTR).code, KNOT_RCODE_REFUSED);
}

TEST_F(ConsulAnswers, LeaveOutWarningsIfAsked) {
  set("web/a", R"({"host":"10.0.0.1","port":80,"checks":[{"external":true}]})");
  set("_health/web/a/1", "warning");
  EXPECT_EQ(ask("web.service.consul").answers.size(), 1U);
  options_.only_passing = true;
  EXPECT_EQ(ask("web.service.consul").code, KNOT_RCODE_NXDOMAIN);
}

TEST_F(ConsulAnswers, ShowNothingThatTheCallerMayNotSee) {
  add_instances("secret", 1);
  set("_nodes/secret", R"({"meta":{"a":"b"},"consul":{"address":"10.0.0.0"}})");
  EXPECT_EQ(ask("secret.service.consul").code, KNOT_RCODE_NXDOMAIN);
  EXPECT_EQ(ask("secret.node.consul").code, KNOT_RCODE_NXDOMAIN);
  EXPECT_EQ(ask("0.0.0.10.in-addr.arpa", KNOT_RRTYPE_PTR).code, KNOT_RCODE_REFUSED);
  set("web/a@secret", R"({"host":"10.0.0.1","port":80,"consul":{}})");
  const Reply reply = ask("secret.node.consul", KNOT_RRTYPE_ANY);
  EXPECT_EQ(reply.answers, Texts{"0 10.0.0.0"});
}

TEST_F(ConsulAnswers, KeepTheirLimits) {
  add_instances("web", 2000);
  EXPECT_EQ(ask("web.service.consul").answers.size(), 3U);
  EXPECT_FALSE(ask("web.service.consul", KNOT_RRTYPE_SRV, 8192).truncated);
  EXPECT_EQ(ask("web.service.consul", KNOT_RRTYPE_A, 0, {true}).answers.size(), 2000U);
  for (const uint16_t bytes : std::vector<uint16_t>{600, 8192, 65'000}) {
    const Reply reply = ask("web.service.consul", KNOT_RRTYPE_SRV, 65'535, {false, bytes});
    EXPECT_LE(reply.size, bytes);
    EXPECT_GT(reply.size, bytes - 90U);
    EXPECT_EQ(reply.additional, reply.answers.size() + 1);
  }
  options_.enable_truncate = true;
  EXPECT_TRUE(ask("web.service.consul").truncated);
  options_.a_record_limit = 2;
  const Reply limited = ask("web.service.consul");
  EXPECT_EQ(limited.answers.size(), 2U);
  EXPECT_FALSE(limited.truncated);
}

TEST_F(ConsulAnswers, ReachEveryInstanceOfALargeService) {
  add_instances("web", 600);
  std::set<std::string> seen;
  for (int round = 0; round < 1000 && seen.size() < 600; ++round) {
    const Texts answers = ask("web.service.consul", KNOT_RRTYPE_A, 1232).answers;
    seen.insert(answers.begin(), answers.end());
  }
  EXPECT_EQ(seen.size(), 600U);
}

TEST_F(ConsulAnswers, AreWellFormedForAnyName) {
  const std::string long_name(70, 'n');
  set("_nodes/a b", R"({"consul":{"address":"10.0.0.1"}})");
  set("web/a@a b", R"({"host":"10.0.0.1","port":80,"consul":{"node_address":true}})");
  EXPECT_EQ(ask("web.service.consul", KNOT_RRTYPE_SRV).answers,
            Texts{"0 1 1 80 0a000001.addr.dc1.consul."});
  set("_nodes/n", fmt::format(R"({{"meta":{{"k":"{}"}},"consul":{{"address":"{}"}}}})",
                              std::string(400, 'v'), long_name));
  EXPECT_EQ(ask("n.node.consul").code, KNOT_RCODE_NOERROR);
  EXPECT_EQ(ask("n.node.consul", KNOT_RRTYPE_ANY).answers.size(), 1U);
  set("a/1", "b.service.consul:80");
  set("b/1", "a.service.consul:80");
  EXPECT_EQ(ask("a.service.consul", KNOT_RRTYPE_A, 1232).code, KNOT_RCODE_NOERROR);
}

}  // namespace
}  // namespace kvorum::dns

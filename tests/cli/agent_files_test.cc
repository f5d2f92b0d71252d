#include "cli/agent/files/agent_files.h"

#include <gmock/gmock.h>
#include <net/if.h>

#include <filesystem>

#include "cli/agent/files/address_template.h"
#include "cli/agent/files/syntax.h"
#include "client/instance_details.h"
#include "frontend/consul/registry/definitions.h"
#include "tests/base/temp_folder.h"

namespace kvorum::cli::agent {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;
using testing::StartsWith;
using Rows = std::vector<std::pair<std::string, std::string>>;

std::string parsed(std::string_view text, Notation notation = Notation::kHcl) {
  const Result<Json> read = parse_file("f", text, notation);
  return read ? read->dump() : read.error().message;
}

TEST(AgentFileSyntax, ReadsHcl) {
  for (const auto& [text, json] :
       Rows{{"", "{}"},
            {"# a\n// b\n/* c\n*/ a = true, b = false # d", R"({"a":true,"b":false})"},
            {"a = [-1, 0x10, 010, 1.5e1, [],]", R"({"a":[-1,16,8,15.0,[]]})"},
            {R"("a b" = "\t\"\\\x41\101\u00e4\U0001F600#//")", R"({"a b":"\t\"\\AAä😀#//"})"},
            {R"(a = "${f("\d")}")", R"({"a":"${f(\"\\d\")}"})"},
            {"a \"b\" c { d = 1 }", R"({"a":[{"b":[{"c":[{"d":1}]}]}]})"},
            {"a { b = 1 } a = { b = 2 } a = [{ b = 3 }]", R"({"a":[{"b":1},{"b":2},{"b":3}]})"},
            {"a = 1\na = 2", R"({"a":2})"},
            {"a = <<X\n b\n\nX\nc = 1", R"({"a":" b\n\n","c":1})"},
            {"\xef\xbb\xbf# c\r\na = <<-X\r\n   b\r\n  X\r\n", R"({"a":" b\n"})"},
            {"# c\ra = 1\r", R"({"a":1})"},
            {R"( {"a": 1})", R"({"a":1})"}}) {
    EXPECT_EQ(parsed(text), json) << text;
  }
}

TEST(AgentFileSyntax, NamesTheLineOfAMistake) {
  for (const auto& [text, start] : Rows{{"\na = b", "f:2: expected a value"},
                                        {"\na\n\n", "f:2: expected = or {"},
                                        {"a: 1", "f:1: expected = or {"},
                                        {"\na {\nb = 1\n", "f:2: this { is not closed"},
                                        {"a = [\n1,\n", "f:1: this [ is not closed"},
                                        {"a = [1\n2]", "f:2: expected , or ]"},
                                        {"a = 1\n}", "f:2: this } closes nothing"},
                                        {"a = \"b\nc = 1", "f:1: this text does not end"},
                                        {"\n/* a", "f:2: this comment does not end"},
                                        {R"(a = "C:\dir")", "f:1: this escape is invalid"},
                                        {R"(a = "\ud800")", "f:1: this text is not UTF-8"},
                                        {"a = \"\xe4\"", "f:1: this text is not UTF-8"},
                                        {"a = <<X\nb\n", "f:1: write <<WORD"},
                                        {"{\n\"a\": 1,\n}", "f:3: this is not JSON"},
                                        {"\xff\xfe{", "f: it is UTF-16"}}) {
    EXPECT_THAT(parsed(text), StartsWith(start)) << text;
  }
  EXPECT_THAT(parsed("[]", Notation::kJson), StartsWith("f:1: expected an object"));
}

TEST(AgentFileSyntax, LimitsSizeAndDepth) {
  for (const auto& [start, step] :
       Rows{{"a = ", "["}, {"", "a {"}, {"", "a "}, {"a = ", "[{a = "}, {"{\"a\":", "["}}) {
    std::string text = start;
    for (int i = 0; i < 100'000; ++i) text += step;
    EXPECT_THAT(parsed(text), HasSubstr("more than 32 levels")) << step;
  }
  EXPECT_THAT(parsed(std::string((1 << 20) + 1, ' ')), HasSubstr("split it"));
}

std::string expanded(const std::string& action) {
  const Interfaces machine{
      {"lo", "127.0.0.1", 8, IFF_UP},        {"docker0", "172.17.0.1", 16, IFF_UP},
      {"eth0", "fd00::5", 64, IFF_UP, true}, {"eth0", "10.1.2.3", 24, IFF_UP, true},
      {"eth1", "11.0.0.7", 24, IFF_UP},      {"eth2", "10.9.0.1", 16, 0}};
  const auto text = expand_address_template("{{" + action + "}}", machine);
  return text ? *text : text.error().message;
}

TEST(AddressTemplate, ChoosesAsConsulDoes) {
  for (const auto& [action, addresses] :
       Rows{{"GetPrivateIP", "10.1.2.3"},
            {"- GetPublicIP -", "11.0.0.7"},
            {R"(GetInterfaceIP "eth0")", "10.1.2.3"},
            {R"(GetInterfaceIPs `^eth\d$`)", "10.9.0.1 10.1.2.3 11.0.0.7 fd00::5"},
            {R"(GetPrivateInterfaces | join "address" " ")", "10.1.2.3 fd00::5 172.17.0.1"},
            {R"(GetPrivateInterfaces|include "network" "172.16.1.1/12"|attr "address")",
             "172.17.0.1"},
            {R"(GetDefaultInterfaces | exclude "type" "IPv4" | attr "address")", "fd00::5"},
            {R"(GetAllInterfaces | include "rfc" "1918" | sort "-address" | offset 1 | limit 1 |
               join "address" " ")",
             "10.9.0.1"},
            {R"(GetAllInterfaces | include "network" "10.9.0.0/24" | attr "address")", ""},
            {R"(GetInterfaceIP "none")", ""}}) {
    EXPECT_EQ(expanded(action), addresses) << action;
  }
}

TEST(AddressTemplate, SaysWhatItCannotDo) {
  for (const auto& [action, words] :
       Rows{{"GetAllInterfaces", "add | attr"},
            {"GetInterfaceIP", "GetInterfaceIP with 0 arguments"},
            {R"(GetAllInterfaces | math "address" "+1")", "math with 2 arguments"},
            {R"(GetAllInterfaces | sort "port")", "sorting by port"},
            {R"(GetInterfaceIP "(")", "regular expression"},
            {"GetPrivateIP |", "a function is missing"}}) {
    EXPECT_THAT(expanded(action), HasSubstr(words));
  }
}

Result<AgentFiles> load_paths(std::vector<std::string> paths) {
  CommandLine line;
  line.paths = std::move(paths);
  return load_agent_files(line);
}

class AgentFolder : public testing::Test {
 protected:
  AgentFiles load(const std::string& hcl) {
    folder.write("a.hcl", hcl);
    const Result<AgentFiles> files = load_paths({path});
    EXPECT_TRUE(files) << files.error().message;
    return files.value_or(AgentFiles{});
  }

  std::string refusal(const std::string& hcl) {
    folder.write("a.hcl", hcl);
    const Result<AgentFiles> files = load_paths({path});
    return files ? "accepted" : files.error().message.substr(path.size());
  }

  static std::vector<std::string> texts(const std::vector<net::Address>& addresses) {
    std::vector<std::string> all;
    for (const net::Address& each : addresses) all.push_back(each.text());
    return all;
  }

  TempFolder folder;
  const std::string path = folder.path();
};

TEST_F(AgentFolder, LaterFilesReplaceValuesAndAddToListsAndMaps) {
  folder.write("10.json", R"({"node_name":"a", "datacenter":"DC2", "retry_join":["a:8301", "[::1]"],
                       "node_meta":{"x":"1", "y":"1"}, "ports":{"http":1, "dns":2}})");
  folder.write(
      "9.hcl",
      R"(Node_Name = "b" retry_join = ["b", "a"] node_meta { y = "2" } ports { dns = 3 })");
  folder.write("z.json.bak", "not read");
  std::filesystem::create_directory(path + "/inner.json");
  const std::string first =
      folder.write("inner.json/a.json", R"({"node_name":"c", "data_dir":"/d"})");
  const AgentFiles files = load_paths({first, path}).value();
  EXPECT_EQ(files.node_name + files.datacenter + files.data_dir, "bdc2/d");
  EXPECT_THAT(files.join_hosts, ElementsAre("a", "::1", "b"));
  EXPECT_THAT(files.node_meta, ElementsAre(Pair("x", "1"), Pair("y", "2")));
  EXPECT_THAT(texts(files.http_listeners.addresses), ElementsAre("127.0.0.1:1"));
  EXPECT_THAT(texts(files.dns_listeners.addresses), ElementsAre("127.0.0.1:3"));
  EXPECT_THAT(files.warnings, IsEmpty());
  EXPECT_EQ(load_paths({path, first})->node_name, "c");
  EXPECT_THAT(load_paths({path + "/none"}).error().message, HasSubstr("none: No such file"));
  EXPECT_THAT(load_paths({path + "/z.json.bak"}).error().message, HasSubstr(".json or .hcl"));
}

TEST_F(AgentFolder, ConsulsFlagsComeBetweenTheFilesAndHclAndLeaveTheOthers) {
  const std::string base = folder.write("base.conf", R"(node_name = "a" datacenter = "b"
      enable_local_script_checks = true recursors = ["192.0.2.1"] ports { dns = 1 })");
  std::vector<std::string> arguments{"-node=c",
                                     "--nodes",
                                     "x:1",
                                     "-config-file",
                                     base,
                                     "--config-format=hcl",
                                     "-hcl",
                                     R"(datacenter = "e")",
                                     "-datacenter=d",
                                     "-enable-local-script-checks=false",
                                     "--recursor",
                                     "192.0.2.2",
                                     "-dns-port",
                                     "-1",
                                     "-node-meta",
                                     "k:v:w",
                                     "--data-dir",
                                     "own",
                                     "-ui",
                                     "-encrypt",
                                     "secret",
                                     "-h"};
  const AgentFiles files =
      load_agent_files(CommandLine::take_from(arguments, "data-dir").value()).value();
  EXPECT_THAT(arguments, ElementsAre("--nodes", "x:1", "--data-dir", "own", "-h"));
  EXPECT_EQ(files.node_name + files.datacenter, "ce");
  EXPECT_FALSE(files.enables_scripts);
  EXPECT_THAT(files.dns.recursors, ElementsAre("192.0.2.1:53", "192.0.2.2:53"));
  EXPECT_THAT(files.dns_listeners.addresses, IsEmpty());
  EXPECT_THAT(files.node_meta, ElementsAre(Pair("k", "v:w")));
  EXPECT_THAT(files.warnings, ElementsAre(StartsWith("the command line: -ui is ignored"),
                                          StartsWith("the command line: -encrypt is ignored")));
  for (const auto& [word, error] : Rows{{"-node", "-node: its value is missing"},
                                        {"-server=maybe", "-server: write true or false"},
                                        {"-http-port=x", "-http-port: write a whole number"}}) {
    arguments = {word};
    EXPECT_EQ(CommandLine::take_from(arguments, "").error().message, error);
  }
}

TEST_F(AgentFolder, AnEmptyValueCountsAsGiven) {
  EXPECT_EQ(load(R"(acl_token = "old" acl { tokens { default = "" } })").tokens.default_token, "");
  EXPECT_FALSE(load("verify_outgoing = true tls defaults { verify_outgoing = false }")
                   .requires_tls_to_servers);
}

TEST_F(AgentFolder, GivesTheAddresses) {
  const AgentFiles files = load(R"(
      bind_addr = "10.0.0.1"
      client_addr = "{{ GetAllInterfaces | include `address` `^127.0.0.1/` | attr `address` }} ::1"
      addresses { http = "unix:///run/a.sock [::]" })");
  EXPECT_EQ(files.advertise_address, "10.0.0.1");
  EXPECT_THAT(texts(files.http_listeners.addresses), ElementsAre("/run/a.sock", "[::]:8500"));
  EXPECT_THAT(texts(files.dns_listeners.addresses), ElementsAre("127.0.0.1:8600", "[::1]:8600"));
  EXPECT_EQ(load(R"(bind_addr = "0.0.0.0")").advertise_address, "");
  EXPECT_EQ(load(R"(bind_addr = "10.0.0.1" advertise_addr = "::2")").advertise_address, "::2");
  EXPECT_THAT(load("ports { dns = -1 }").dns_listeners.addresses, IsEmpty());
}

TEST_F(AgentFolder, GivesDnsAndTokens) {
  const AgentFiles files = load(R"(
      domain = "Example." recursors = ["192.0.2.1", "::1", "[::1]:54"]
      dns_config { service_ttl { "*" = "1m" "Web" = "1500ms" } node_ttl = "5s" allow_stale = false }
      acl_token = "old" acl_agent_token = "agent" acl { tokens { default = "new" dns = "dns" } })");
  EXPECT_EQ(files.dns.domain, "example");
  EXPECT_THAT(files.dns.recursors, ElementsAre("192.0.2.1:53", "[::1]:53", "[::1]:54"));
  using std::chrono::seconds;
  EXPECT_THAT(files.dns.service_ttl, ElementsAre(Pair("*", seconds(60)), Pair("Web", seconds(1))));
  EXPECT_EQ(files.dns.node_ttl, seconds(5));
  EXPECT_FALSE(files.dns.allow_stale);
  EXPECT_EQ(files.tokens.default_token + files.tokens.agent + files.tokens.dns, "newagentdns");
}

TEST_F(AgentFolder, NamesWhatItIgnoresButNoValue) {
  for (const auto& [hcl, words] :
       Rows{{R"(encrypt = "secret")", "encrypt is ignored: kvorum has no gossip"},
            {"ports { serf_lan = 1 }", "ports.serf_lan is ignored: kvorum has no gossip"},
            {R"(acl { tokens { master = "secret" } })", "acl.tokens.master is ignored"},
            {"node_nme = 1", "node_nme is ignored: kvorum has no such setting"},
            {R"(retry_join = ["provider=aws key=secret"])", "retry_join has an entry that asks"},
            {"verify_incoming = true", "verify_incoming is ignored"},
            {R"(cert_file = "a")", "cert_file is ignored: give the agent its client certificate"},
            {R"(tls { defaults { key_file = "a" } })", "tls.defaults.key_file is ignored: give"},
            {"enable_script_checks = true", "enable_script_checks allows scripts only in files"},
            {R"(service { name = "a" prot = 1 })", "service.prot is ignored"},
            {R"(service { name = "a" connect { sidecar_service {} } })",
             "service.connect is ignored"},
            {R"(check { name = "a" token = "secret" })", "check.token is ignored"},
            {"disable_update_check = false", "disable_update_check is ignored"},
            {"\n", "the file is empty"}}) {
    const AgentFiles files = load(hcl);
    EXPECT_THAT(files.warnings, ElementsAre(StartsWith(path + "/a.hcl: " + words)));
    EXPECT_THAT(files.warnings, testing::Not(testing::Contains(HasSubstr("secret"))));
  }
  EXPECT_THAT(load("disable_update_check = true server = false").warnings, IsEmpty());
}

TEST_F(AgentFolder, RefusesRestrictionsAndMistakes) {
  for (const auto& [hcl, words] :
       Rows{{"ports { http = -1 https = 8501 }", "ports.https is the only port"},
            {"ports { https = 8501 } verify_incoming_https = true", "verify_incoming_https asks"},
            {"ports { https = 1 } tls defaults { verify_incoming = true }", "tls.defaults.verify"},
            {R"(http_config { allow_write_http_from = ["local"] })", "http_config.allow_write"},
            {R"(http_config { response_headers { A = "1\nB: 2" } })", "http_config.response_h"},
            {R"(unix_sockets { mode = "0680" })", "unix_sockets.mode must be"},
            {R"(acl { default_polcy = "deny" })", "acl.default_polcy is no setting"},
            {"verify_outgoin = true", "verify_outgoin is no setting"},
            {"ports { dns = 8500 }", "ports.dns gives HTTP and DNS the same port"},
            {R"(node_id = "web-1")", "node_id must be a UUID"},
            {R"(log_level = "loud")", "log_level must be"},
            {R"(advertise_addr_ipv4 = "::2")", "advertise_addr_ipv4 has an address of the other"},
            {R"(partition = "team")", "partition separates"},
            {R"(acl { default_policy = "Deny" })", "acl.default_policy must be"},
            {R"(verify_outgoing = "true")", "verify_outgoing must be true or false"},
            {"ports { http = 65536 }", "ports.http must be a whole number"},
            {R"(retry_join = ["a:b"])", "retry_join has an invalid entry"},
            {"ports = 1", "ports must be an object"},
            {R"(client_addr = "localhost")", "client_addr must be an IP address"},
            {R"(client_addr = "{{ GetInterfaceIP `^$` }}")",
             "client_addr has a template that finds"},
            {R"(advertise_addr = "0.0.0.0")", "advertise_addr must be an address"},
            {R"(bind_addr = "10.0.0.1 10.0.0.2")", "bind_addr gives several"},
            {R"(service "web" { port = 1 })", "a service has no name"},
            {R"(check { name = "a" ttl = 5 })", "check.ttl must be a duration"}}) {
    EXPECT_THAT(refusal(hcl), StartsWith("/a.hcl: " + words));
  }
}

TEST_F(AgentFolder, LeavesTwoRestrictionsToTheCaller) {
  EXPECT_TRUE(load(R"(acl { enabled = true default_policy = "deny" })").denies_by_default);
  EXPECT_TRUE(load(R"(acl_datacenter = "a" acl_default_policy = "deny")").denies_by_default);
  EXPECT_FALSE(load(R"(acl { default_policy = "deny" })").denies_by_default);
  for (const char* hcl :
       {"verify_outgoing = true", "verify_server_hostname = true",
        "tls defaults { verify_outgoing = true }", "auto_encrypt { tls = true }"}) {
    EXPECT_TRUE(load(hcl).requires_tls_to_servers) << hcl;
  }
  EXPECT_FALSE(load("verify_outgoing = false").requires_tls_to_servers);
}

TEST_F(AgentFolder, ServicesAndChecksBecomeRequestsThatTheApiReads) {
  const AgentFiles files = load(R"(
      enable_local_script_checks = true
      service {
        name = "web" port = 80 token = "t" meta { a = "b" } weights { passing = 3 }
        tagged_addresses { wan { address = "192.0.2.1" port = 81 } }
        check { args = ["df", "-h"] interval = "5s" }
        checks = [{ id = "up" http = "http://:80/" header { X = ["y"] } interval = "1s" }]
      }
      service { name = "db" }
      check { id = "disk" service_id = "db" ttl = "1m" })");
  ASSERT_EQ(files.services.size(), 2U);
  EXPECT_TRUE(files.enables_scripts);
  EXPECT_EQ(files.services[0].token, "t");
  EXPECT_THAT(files.warnings, IsEmpty());
  std::string error;
  consul::registry::Definitions definitions(error, true, "192.0.2.9");
  definitions.rules.name_script = [](const auto& words) { return words.at(0) + words.at(1); };
  const Json body = Json::parse(files.services[0].body);
  const auto service = definitions.agent_service({body, error});
  Json record = service.stored;
  for (const auto& check : definitions.checks_of(service, {body, error})) {
    record["checks"].push_back(check.stored);
  }
  const auto details = client::InstanceDetails::of(record.dump());
  EXPECT_EQ(record["consul"]["tagged_addresses"]["wan"]["Port"], 81);
  EXPECT_THAT(details.meta, ElementsAre(Pair("a", "b")));
  EXPECT_EQ(details.weight, 3);
  EXPECT_EQ(details.warning_weight, 1);
  ASSERT_EQ(details.checks.size(), 2U);
  EXPECT_EQ(details.checks[0].id + " " + details.checks[0].target, "up http://192.0.2.9:80/");
  EXPECT_THAT(details.checks[0].headers, ElementsAre(Pair("X", "y")));
  EXPECT_EQ(details.checks[1].id + " " + details.checks[1].target, "service:web:2 df-h");
  EXPECT_EQ(details.checks[1].kind, client::Check::Kind::kScript);
  EXPECT_EQ(details.checks[1].timeout_ms, 30'000U);
  const auto check = definitions.agent_check({Json::parse(files.checks.at(0).body), error});
  EXPECT_EQ(check.id + " " + check.service_id, "disk db");
  EXPECT_EQ(error, "");
}

}  // namespace
}  // namespace kvorum::cli::agent

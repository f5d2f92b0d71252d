#include "frontend/consul/agent_description.h"

namespace kvorum::consul {

namespace {

// Clients choose their requests by it. Nomad places no service on an older agent.
constexpr const char* kApiVersion = "1.8.0";
constexpr int kMemberAlive = 1;
constexpr int kMemberFailed = 4;

}  // namespace

// There is no gossip, but typed clients need the versions of its protocols. These are Consul's.
Json AgentDescription::member() const {
  return {{"Name", name},
          {"Addr", address.host},
          {"Port", address.port},
          {"Status", is_alive ? kMemberAlive : kMemberFailed},
          {"Tags",
           {{"role", is_server ? "consul" : "node"},
            {"dc", datacenter},
            {"id", id},
            {"segment", ""},
            {"build", kApiVersion},
            {"port", std::to_string(address.port)},
            {"vsn", "2"},
            {"vsn_min", "2"},
            {"vsn_max", "3"}}},
          {"ProtocolMin", 1},
          {"ProtocolMax", 5},
          {"ProtocolCur", 2},
          {"DelegateMin", 2},
          {"DelegateMax", 5},
          {"DelegateCur", 4}};
}

Json AgentDescription::self() const {
  Json all;
  Json& config = all["Config"];
  config["Datacenter"] = config["PrimaryDatacenter"] = datacenter;
  config["NodeName"] = name;
  config["NodeID"] = id;
  config["Server"] = is_server;
  config["Version"] = kApiVersion;
  config["Revision"] = "kvorum-" KVORUM_VERSION;
  all["DebugConfig"] = config;
  all["Member"] = member();
  all["Stats"]["consul"]["server"] = is_server ? "true" : "false";
  all["Coord"] = nullptr;
  all["Meta"] = Json::object();
  return all;
}

}  // namespace kvorum::consul

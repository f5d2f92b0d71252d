#include "frontend/consul/status_routes.h"

#include "base/sip_hash.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/json.h"

namespace kvorum::consul {

namespace {

// Clients choose their requests by it.
constexpr const char* kApiVersion = "1.7.0";
constexpr int kMemberAlive = 1;
constexpr int kMemberFailed = 4;

Json leader_address(const Context& context) {
  for (const Member& member : context.backend.members()) {
    if (member.leader) return member.address.text();
  }
  return "";
}

Json voter_addresses(const Context& context) {
  Json all = Json::array();
  for (const Member& member : context.backend.members()) {
    if (member.voter) all.push_back(member.address.text());
  }
  return all;
}

Json member_json(const Context& context, const Member& member) {
  Json json;
  json["Name"] = member.name;
  json["Addr"] = member.address.host;
  json["Port"] = member.address.port;
  json["Status"] = member.down ? kMemberFailed : kMemberAlive;
  Json& tags = json["Tags"];
  tags["role"] = "consul";
  tags["dc"] = context.config.consul.datacenter;
  tags["build"] = kApiVersion;
  return json;
}

Json all_members(const Context& context) {
  Json all = Json::array();
  for (const Member& one : context.backend.members()) all.push_back(member_json(context, one));
  return all;
}

Json agent_description(const Context& context, const net::Endpoints& caller) {
  const Config::Consul& options = context.config.consul;
  const std::string name = agent_name_of(options, caller);
  Json self;
  Json& config = self["Config"];
  config["Datacenter"] = config["PrimaryDatacenter"] = options.datacenter;
  config["NodeName"] = name;
  config["NodeID"] = node_id_of(name);
  config["Server"] = true;
  config["Version"] = kApiVersion;
  config["Revision"] = "kvorum-" KVORUM_VERSION;
  self["DebugConfig"] = config;
  const net::Address address{
      name == options.node_name ? own_host(context.backend) : name, context.config.server.port, {}};
  self["Member"] = member_json(context, {name, address});
  self["Stats"]["consul"]["leader"] = context.backend.leads() ? "true" : "false";
  self["Stats"]["consul"]["leader_addr"] = leader_address(context);
  self["Coord"] = nullptr;
  self["Meta"] = Json::object();
  return self;
}

Json datacenters(const Context& context) {
  return Json::array({context.config.consul.datacenter});
}

}  // namespace

std::string agent_name_of(const Config::Consul& options, const net::Endpoints& caller) {
  return caller.peer_is_loopback || options.shared_agent ? options.node_name : host_of(caller);
}

std::string node_id_of(std::string_view node_name) {
  std::string id = fmt::format("{:016x}", sip_hash({}, node_name));
  id += fmt::format("{:016x}", sip_hash({}, id));
  for (const size_t dash : {8U, 13U, 18U, 23U}) id.insert(dash, 1, '-');
  return id;
}

std::string own_host(const Backend& backend) {
  for (const Member& member : backend.members()) {
    if (member.self) return member.address.host;
  }
  return "127.0.0.1";
}

std::vector<Route> status_routes(Context& context) {
  const auto route = [&context](std::string_view path, Route::Kind kind, auto describe) {
    return Route{"GET", path, kind, [&context, describe](Exchange& exchange) {
                   exchange.reply_json(text_of(describe(context)));
                 }};
  };
  const auto describe_agent = [&context](Exchange& exchange) {
    exchange.reply_json(text_of(agent_description(context, exchange.endpoints())));
  };
  return {route("/v1/status/leader", Route::Kind::kOpen, leader_address),
          route("/v1/status/peers", Route::Kind::kOpen, voter_addresses),
          route("/v1/catalog/datacenters", Route::Kind::kOpen, datacenters),
          {"GET", "/v1/agent/self", Route::Kind::kLocal, describe_agent},
          route("/v1/agent/members", Route::Kind::kLocal, all_members)};
}

}  // namespace kvorum::consul

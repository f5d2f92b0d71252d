#include "frontend/consul/status_routes.h"

#include "frontend/consul/agent_description.h"
#include "frontend/consul/agents/own_node.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/json.h"

namespace kvorum::consul {

namespace {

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

Json all_members(const Context& context, const Rights& rights, bool only_servers) {
  const Config::Consul& options = context.config.consul;
  client::ByName<std::string_view> names;
  for (const auto& [name, server] : context.registry.servers()) {
    const client::RegistryNode& node = *context.registry.node(name);
    if (node.has_agent() && (agents::is_alive(node) || !names.contains(node.record->id))) {
      names[std::string(node.record->id)] = name;
    }
  }
  Json all = Json::array();
  for (const Member& member : context.backend.members()) {
    AgentDescription one{fmt::format("{}-{}", options.node_name, member.id),
                         agents::node_id_of(member),
                         options.datacenter,
                         member.address,
                         true,
                         !member.down};
    if (const auto named = names.find(one.id); named != names.end()) one.name = named->second;
    all.push_back(one.member());
  }
  if (only_servers) return all;
  for (const auto& [name, node] : context.registry.nodes()) {
    if (!node.has_agent() || node.record->port != 0 || !rights.may_read(node.record->key)) continue;
    all.push_back(AgentDescription{name,
                                   std::string(node.record->id),
                                   options.datacenter,
                                   {std::string(node.address()), 0, {}},
                                   false,
                                   agents::is_alive(node)}
                      .member());
  }
  return all;
}

Json agent_description(const Context& context, const Machine& machine) {
  const Config::Consul& options = context.config.consul;
  const Member member = context.backend.self();
  const std::string& name = machine.node();
  const std::string host = name == options.node_name ? member.address.host : machine.host;
  Json self = AgentDescription{
      name,
      machine.has_agent ? agents::node_id_of(member) : agents::node_id_of(name),
      options.datacenter,
      {host,
       context.config.server.port,
       {}}}.self();
  self["Stats"]["consul"]["leader"] = context.backend.leads() ? "true" : "false";
  self["Stats"]["consul"]["leader_addr"] = leader_address(context);
  return self;
}

Json datacenters(const Context& context) {
  return Json::array({context.config.consul.datacenter});
}

}  // namespace

std::vector<Route> status_routes(Context& context) {
  const auto route = [&context](std::string_view path, Route::Kind kind, auto describe) {
    return Route{"GET", path, kind, [&context, describe](Exchange& exchange) {
                   exchange.reply_json(text_of(describe(context)));
                 }};
  };
  Route self{"GET", "/v1/agent/self", Route::Kind::kLocal, [&context](Exchange& exchange) {
               exchange.reply_json(text_of(agent_description(context, exchange.machine())));
             }};
  self.machine = MachineUse::kLooks;
  const auto list_members = [&context](Exchange& exchange) {
    exchange.reply_json(
        text_of(all_members(context, exchange.rights(), exchange.request().has("wan"))));
  };
  return {route("/v1/status/leader", Route::Kind::kOpen, leader_address),
          route("/v1/status/peers", Route::Kind::kOpen, voter_addresses),
          route("/v1/catalog/datacenters", Route::Kind::kOpen, datacenters),
          self,
          {"GET", "/v1/agent/members", Route::Kind::kLocal, list_members}};
}

}  // namespace kvorum::consul

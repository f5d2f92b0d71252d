// OfflineRegistry: plans updates and applies them to a registry, without a node or a socket.
#pragma once

#include "frontend/consul/registry/updates.h"

namespace kvorum::consul::registry {

struct OfflineRegistry {
  OfflineRegistry() { config.services.check_networks = {"127.0.0.0/8"}; }

  Caller caller(const std::string& host) const {
    const bool is_remote = host != "127.0.0.1";
    Machine machine{{config.consul.node_name}, host, is_remote};
    if (is_remote && !config.consul.shared_agent) machine.nodes = {host};
    return {index, config, rights, machines.contains(host) ? machines.at(host) : machine,
            "127.0.0.1"};
  }

  void set(const std::string& key, const std::string& value) {
    index.apply({client::Change::Kind::kSet, ++revision, {key, std::nullopt}, value});
  }

  tl::expected<Plan, Refusal> put(const std::string& host, std::string_view url,
                                  std::string_view body = {}) {
    net::HttpRequest http;
    http.path = url.substr(0, url.find('?'));
    http.query = url.substr(std::min(http.path.size() + 1, url.size()));
    http.body = body;
    const Result<Request> request = Request::parse(std::move(http));
    Caller from = caller(host);
    from.has_sessions = [this](const Record& record) { return record.id == id_with_sessions; };
    for (const std::string_view path : update_paths()) {
      if (!request || !request->path.starts_with(path)) continue;
      auto plan = plan_update(path, from, *request);
      if (plan) run(*plan);
      return plan;
    }
    return tl::unexpected(Refusal{404, "no route"});
  }

  void run(const Plan& plan) {
    for (const client::Request& command : plan.commands) {
      if (command[0] == "SET") {
        set(command[1], command[2]);
      } else {
        index.apply({client::Change::Kind::kRemove, ++revision, {command[1], std::nullopt}});
      }
    }
  }

  Config config;
  client::Registry index{{config.services.prefix, InstanceRule::kAuto, config.consul.node_name}};
  Rights rights{.reads_all = true, .may_write = [](std::string_view) { return true; }};
  std::map<std::string, Machine> machines;  // by the host of a caller
  std::string id_with_sessions;
  uint64_t revision = 0;
};

}  // namespace kvorum::consul::registry

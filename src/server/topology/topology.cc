#include "server/topology/topology.h"

#include <fmt/format.h>

#include <algorithm>

namespace kvorum::server {

const Topology::Member* Topology::find(raft::NodeId id) const {
  const auto found = std::ranges::find(members, id, &Member::id);
  return found == members.end() ? nullptr : &*found;
}

std::vector<const Topology::Member*> Topology::replicas() const {
  std::vector<const Member*> found;
  for (const Member& member : members) {
    if (member.id != leader) found.push_back(&member);
  }
  return found;
}

std::vector<const Topology::Member*> Topology::live_replicas() const {
  std::vector<const Member*> found = replicas();
  std::erase_if(found, [](const Member* member) { return member->down; });
  return found;
}

std::vector<const Topology::Member*> Topology::other_sentinels() const {
  std::vector<const Member*> found;
  for (const Member& member : members) {
    if (member.id != self && member.sentinel) found.push_back(&member);
  }
  return found;
}

std::string member_name(std::string_view cluster, raft::NodeId id) {
  return fmt::format("{:016x}{:.24}", id.value(), cluster);
}

std::optional<net::Address> sentinel_address(const Config& config, const net::Address& client) {
  const std::string prefix = client.text() + "=";
  for (std::string_view pair : config.sentinel.advertise) {
    if (!pair.starts_with(prefix)) continue;
    const Result<net::Address> address = net::parse_address(pair.substr(prefix.size()));
    return address ? std::optional(*address) : std::nullopt;
  }
  const bool tls = config.sentinel.tls || config.server.port == 0;
  const int port =
      client.port + config.sentinel.port - (tls ? config.tls.port : config.server.port);
  if (port <= 0 || port > UINT16_MAX) return std::nullopt;
  return net::Address{client.host, static_cast<uint16_t>(port), {}};
}

//   +switch-master = master-name old-host old-port new-host new-port
//   other channels = "master" master-name host port
//                  | ("slave" | "sentinel") name host port "@" master-name host port
std::vector<SentinelEvent> sentinel_events(const Topology& before, const Topology& now,
                                           const std::optional<net::Address>& last_master,
                                           std::string_view master_name) {
  const Topology::Member* leader = now.master();
  if (leader == nullptr && !last_master) return {};
  const auto place = [](const net::Address& at) { return fmt::format("{} {}", at.host, at.port); };
  const std::string master = place(leader != nullptr ? leader->client : *last_master);
  const std::string old_master = last_master ? place(*last_master) : master;
  std::vector<SentinelEvent> events;
  // A node that has just started does not know which master its subscribers use.
  if (!last_master || master != old_master) {
    events.push_back({"+switch-master", fmt::format("{} {} {}", master_name, old_master, master)});
  }
  for (const Topology::Member& member : now.members) {
    const Topology::Member* was = before.find(member.id);
    if (was != nullptr && was->down == member.down) continue;
    const std::string_view health = member.down ? "+sdown" : "-sdown";
    if (place(member.client) != master) {
      events.push_back({was != nullptr ? health : "+slave",
                        fmt::format("slave {} {} @ {} {}", member.client.text(),
                                    place(member.client), master_name, master)});
    } else if (was != nullptr) {
      events.push_back({health, fmt::format("master {} {}", master_name, master)});
    }
    if (member.id == now.self || !member.sentinel) continue;
    events.push_back({was != nullptr ? health : "+sentinel",
                      fmt::format("sentinel {} {} @ {} {}", member.name, place(*member.sentinel),
                                  master_name, master)});
  }
  return events;
}

}  // namespace kvorum::server

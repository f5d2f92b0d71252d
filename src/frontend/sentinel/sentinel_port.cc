#include "frontend/sentinel/sentinel_port.h"

#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "frontend/sentinel/sentinel_commands.h"
#include "server/client/loop_group.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

struct SentinelEvent {
  std::string_view channel;
  std::string message;
};

// The messages that announce a change. `last_master` is the latest master up to `before`.
//   +switch-master = master-name old-host old-port new-host new-port
//   other channels = "master" master-name host port
//                  | ("slave" | "sentinel") name host port "@" master-name host port
std::vector<SentinelEvent> sentinel_events(const Topology& before, const Topology& now,
                                           const std::optional<net::Address>& last_master,
                                           const Config& config) {
  const std::string& master_name = config.sentinel.master_name;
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
    const std::optional<net::Address> sentinel = sentinel_address(config, member.client);
    if (member.id == now.self || !sentinel) continue;
    events.push_back({was != nullptr ? health : "+sentinel",
                      fmt::format("sentinel {} {} @ {} {}", member.name, place(*sentinel),
                                  master_name, master)});
  }
  return events;
}

}  // namespace

// The limits are low, because the port is usually open to clients without a password.
SentinelPort::SentinelPort(const Config& config, const command::CommandTable& data_table)
    : config_(config),
      policy_{.own_commands = &table_,
              .login = PortPolicy::Login::kPassword,
              .password = config.sentinel.password,
              .hears_announcements = true,
              .always_stranger = true,
              .mode = "sentinel",
              .request_bytes_max = 16 << 10,
              .output_limit = OutputBufferLimit{.hard_bytes = 256 << 10},
              .subscription_bytes_max = 32 << 10,
              .too_many_subscriptions =
                  "ERR too many subscriptions for a connection of the Sentinel port"} {
  table_.add(sentinel_commands());
  for (std::string_view name : {"ping", "auth", "hello", "quit", "reset", "subscribe",
                                "unsubscribe", "psubscribe", "punsubscribe", "client", "client|id",
                                "client|setname", "client|getname", "client|setinfo"}) {
    const command::CommandSpec* shared = data_table.find_name(name);
    CHECK(shared != nullptr, "{}", name);
    table_.add({shared, 1});
  }
}

void SentinelPort::announce(const Topology& before, const Topology& now, LoopGroup& loops) {
  for (SentinelEvent& event : sentinel_events(before, now, last_master_, config_)) {
    loops.announce(std::string(event.channel), std::move(event.message));
  }
  if (const Topology::Member* master = now.master()) last_master_ = master->client;
}

}  // namespace kvorum::server

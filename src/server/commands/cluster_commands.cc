// CLUSTER and ASKING. In cluster mode, the members are one shard that owns all slots.

#include <algorithm>
#include <string>

#include "base/key_slot.h"
#include "command/acl/permissions.h"
#include "command/parse.h"
#include "resp/growing_array.h"
#include "server/client/client_context.h"
#include "server/commands/command_rows.h"
#include "server/node_services.h"
#include "server/topology/topology.h"
#include "state/keyspace.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

// Only this node's own is known.
std::string_view hostname_of(const Topology::Member& member, const Topology& topology,
                             const Config& config) {
  return member.id == topology.self ? config.announce.hostname : std::string_view();
}

// Without an endpoint, a client keeps the host through which it has asked.
bool hides_endpoints(const Config& config) {
  return config.announce.endpoint_type == EndpointType::kUnknown;
}

void write_slot_node(const Topology::Member& member, const Topology& topology,
                     ClientContext& client) {
  resp::ReplyWriter& reply = client.reply();
  const bool hides = hides_endpoints(client.config());
  const std::string_view hostname = hostname_of(member, topology, client.config());
  const bool adds_hostname = !hostname.empty() && (hides || hostname != member.client.host);
  reply.array(4);
  hides ? reply.null() : reply.bulk(member.client.host);
  reply.integer(member.client.port);
  reply.bulk(member.name);
  reply.map(size_t{hides} + size_t{adds_hostname});
  if (hides) {
    reply.bulk("ip");
    reply.bulk(member.client.host);
  }
  if (adds_hostname) {
    reply.bulk("hostname");
    reply.bulk(hostname);
  }
}

// After an error, clients ask another node. After an empty list, some forget all nodes.
void cluster_slots(ClientContext& client, Args) {
  const auto topology = client.node().topology();
  resp::ReplyWriter& reply = client.reply();
  const Topology::Member* master = topology->master();
  if (master == nullptr) return reply.error(kNoMaster);
  const auto replicas = topology->live_replicas();
  reply.array(1);
  reply.array(3 + replicas.size());
  reply.integer(0);
  reply.integer(kSlots - 1);
  write_slot_node(*master, *topology, client);
  for (const Topology::Member* member : replicas) write_slot_node(*member, *topology, client);
}

void write_shard_node(const Topology::Member& member, const Topology& topology,
                      ClientContext& client) {
  resp::ReplyWriter& reply = client.reply();
  const Config& config = client.config();
  const std::string_view hostname = hostname_of(member, topology, config);
  const auto text = [&reply](std::string_view name, std::string_view value) {
    reply.bulk(name);
    reply.bulk(value);
  };
  reply.map(hostname.empty() ? 7 : 8);
  text("id", member.name);
  reply.bulk(config.server.port == 0 ? "tls-port" : "port");
  reply.integer(member.client.port);
  text("ip", member.client.host);
  text("endpoint", hides_endpoints(config) ? std::string_view() : member.client.host);
  if (!hostname.empty()) text("hostname", hostname);
  text("role", member.id == topology.leader ? "master" : "replica");
  reply.bulk("replication-offset");
  reply.integer(static_cast<int64_t>(member.offset));
  text("health", member.down ? "fail" : "online");
}

void cluster_shards(ClientContext& client, Args) {
  const auto topology = client.node().topology();
  resp::ReplyWriter& reply = client.reply();
  const Topology::Member* master = topology->master();
  if (master == nullptr) return reply.error(kNoMaster);
  reply.array(1);
  reply.map(2);
  reply.bulk("slots");
  reply.array(2);
  reply.integer(0);
  reply.integer(kSlots - 1);
  reply.bulk("nodes");
  reply.array(topology->members.size());
  write_shard_node(*master, *topology, client);
  for (const auto* member : topology->replicas()) write_shard_node(*member, *topology, client);
}

//   line    = name address flags master ping-sent pong-received epoch link [slots]
//   address = host ":" port "@" bus-port ["," hostname]
// There is no cluster bus, so its port and its times are 0.
std::string cluster_node_line(const Topology& topology, const Topology::Member& member,
                              const Config& config) {
  const std::string_view hostname = hostname_of(member, topology, config);
  const Topology::Member* master = topology.master();
  const bool leads = &member == master;
  return fmt::format("{} {}:{}@0{}{} {}{}{} {} 0 0 {} {}{}", member.name, member.client.host,
                     member.client.port, hostname.empty() ? "" : ",", hostname,
                     member.id == topology.self ? "myself," : "", leads ? "master" : "slave",
                     member.down ? ",fail" : "", leads || master == nullptr ? "-" : master->name,
                     topology.term, member.down ? "disconnected" : "connected",
                     leads ? fmt::format(" 0-{}", kSlots - 1) : "");
}

void cluster_nodes(ClientContext& client, Args) {
  const auto topology = client.node().topology();
  std::string lines;
  for (const auto& member : topology->members) {
    lines += cluster_node_line(*topology, member, client.config()) + '\n';
  }
  client.reply().verbatim("txt", lines);
}

void cluster_info(ClientContext& client, Args) {
  const auto topology = client.node().topology();
  const int64_t served = topology->master() != nullptr ? kSlots : 0;
  client.reply().verbatim(
      "txt", fmt::format("cluster_state:{0}\r\ncluster_slots_assigned:{1}\r\n"
                         "cluster_slots_ok:{2}\r\ncluster_slots_pfail:0\r\n"
                         "cluster_slots_fail:{3}\r\ncluster_known_nodes:{4}\r\ncluster_size:1\r\n"
                         "cluster_current_epoch:{5}\r\ncluster_my_epoch:{5}\r\n",
                         served > 0 ? "ok" : "fail", kSlots, served, kSlots - served,
                         topology->members.size(), topology->term));
}

void cluster_myid(ClientContext& client, Args) {
  const NodeIdentity& identity = client.node().identity;
  client.reply().bulk(member_name(identity.cluster, identity.node));
}

void cluster_keyslot(ClientContext& client, Args args) {
  client.reply().integer(key_slot(args[2]));
}

// Visits the keys of the slot that the user may read with this command, until `visit` returns
// false. Keys are not indexed by slot, so this walks the whole database.
template <class Visit>
void walk_slot(command::Keyspace& keys, std::string_view command_name, int64_t slot,
               const Visit& visit) {
  namespace acl = command::acl;
  constexpr uint64_t kStepsEach = 150;
  const auto rows = cluster_commands(ServerMode::kCluster);
  const CommandSpec& row = *std::ranges::find(rows, command_name, &CommandSpec::name);
  const acl::User* user = keys.script().user;
  const acl::Patterns readable =
      user != nullptr ? acl::keys_allowed_with(*user, row, acl::kMayRead, keys.database())
                      : acl::Patterns{true, {}};
  keys.keys().for_each(
      keys.database(), "", [&](std::string_view key, const storage::Record& record) {
        if (!keys.spend(kStepsEach + key.size() * (1 + readable.some.size()))) return false;
        const bool wanted =
            key_slot(key) == slot && !keys.due(record.header) && readable.allow(key, acl::kMayRead);
        return !wanted || visit(key);
      });
}

void count_keys_in_slot(command::Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::optional<int64_t> slot = command::parse_integer(args[2], reply);
  if (!slot) return;
  if (*slot < 0 || *slot >= kSlots) return reply.error("ERR Invalid slot");
  int64_t count = 0;
  walk_slot(keys, "cluster|countkeysinslot", *slot, [&count](std::string_view) {
    ++count;
    return true;
  });
  if (keys.out_of_steps()) return reply.leave_out();
  reply.integer(count);
}

void get_keys_in_slot(command::Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::optional<int64_t> slot = command::parse_integer(args[2], reply);
  if (!slot) return;
  const std::optional<int64_t> count_max = command::parse_integer(args[3], reply);
  if (!count_max) return;
  if (*slot < 0 || *slot >= kSlots || *count_max < 0) {
    return reply.error("ERR Invalid slot or number of keys");
  }
  if (*count_max == 0) return reply.array(0);
  resp::GrowingArray names(reply);
  walk_slot(keys, "cluster|getkeysinslot", *slot, [&](std::string_view key) {
    return names.add(key) && std::cmp_less(names.count(), *count_max);
  });
  keys.out_of_steps() ? reply.leave_out() : names.finish();
}

void cluster_help(ClientContext& client, Args) {
  write_help(cluster_commands(ServerMode::kCluster), "CLUSTER", client.reply());
}

// Slots never move, so there is nothing to remember for the next command.
void asking(ClientContext& client, Args) {
  client.reply().ok();
}

void cluster_disabled(ClientContext& client, Args) {
  client.reply().error("ERR This instance has cluster support disabled");
}

constexpr LocalFamily kSlotFamily{"cluster", "@slow", kLoadingStale};

// Not in transactions: these may be logged, and members in another mode lack the row.
constexpr CommandSpec slot_keys_row(std::string_view name, int arity, std::string_view summary,
                                    std::string_view syntax, command::Read read) {
  return {.name = name,
          .arity = arity,
          .flags = command::kFlagReadOnly | command::kFlagNoMulti | command::kFlagNoScript,
          .group = "cluster",
          .categories = "@keyspace @dangerous",
          .since = "3.0.0",
          .complexity = "O(N) where N is the number of keys in the database",
          .summary = summary,
          .syntax = syntax,
          .handler = read};
}

constexpr std::string_view kPerMember = "O(N) where N is the number of members";

constexpr CommandSpec kClusterModeRows[] = {
    container_row({"cluster", "@slow"}, "cluster", "3.0.0", "A container for cluster commands"),
    local_row(kSlotFamily, "cluster|slots", 2, "3.0.0", kPerMember,
              "List the slots with their master and its replicas", "", cluster_slots),
    local_row(kSlotFamily, "cluster|shards", 2, "7.0.0", kPerMember, "Describe the only shard", "",
              cluster_shards),
    local_row(kSlotFamily, "cluster|nodes", 2, "3.0.0", kPerMember,
              "Describe each member in one line", "", cluster_nodes),
    local_row(kSlotFamily, "cluster|info", 2, "3.0.0", "O(1)", "Show whether the slots are served",
              "", cluster_info),
    local_row(kSlotFamily, "cluster|myid", 2, "3.0.0", "O(1)", "Show this node's name", "",
              cluster_myid),
    local_row(kSlotFamily, "cluster|keyslot", 3, "3.0.0", "O(N) where N is the length of the name",
              "Compute the slot of a key", "name", cluster_keyslot),
    slot_keys_row("cluster|countkeysinslot", 3, "Count the keys of a slot", "slot:integer",
                  {count_keys_in_slot}),
    slot_keys_row("cluster|getkeysinslot", 4, "List keys of a slot", "slot:integer count",
                  {get_keys_in_slot}),
    help_row(kSlotFamily, "cluster|help", "5.0.0", cluster_help),
    local_row(LocalFamily{"cluster", "@fast @connection", command::kFlagFast}.independent(),
              "asking", 1, "3.0.0", "O(1)", "Accepted for cluster clients; has no effect", "",
              asking),
};

constexpr CommandSpec kStandaloneRows[] = {
    local_row(kSlotFamily, "cluster", -2, "3.0.0", "O(1)", "Only works if server.mode is cluster",
              "subcommand", cluster_disabled),
};

}  // namespace

std::span<const CommandSpec> cluster_commands(ServerMode mode) {
  if (mode == ServerMode::kCluster) return kClusterModeRows;
  return kStandaloneRows;
}

}  // namespace kvorum::server

#include "frontend/sentinel/sentinel_commands.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "server/client/client_context.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/node_services.h"
#include "server/session/authentication.h"
#include "server/topology/topology.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;
using InstanceFields = std::initializer_list<std::pair<std::string_view, std::string>>;

const std::string& master_name_of(ClientContext& client) {
  return client.config().sentinel.master_name;
}

struct OtherSentinel {
  const Topology::Member* member;
  net::Address address;
};

std::vector<OtherSentinel> other_sentinels(ClientContext& client, const Topology& topology) {
  std::vector<OtherSentinel> found;
  for (const Topology::Member& member : topology.members) {
    const auto address = sentinel_address(client.config(), member.client);
    if (member.id != topology.self && address) found.push_back({&member, *address});
  }
  return found;
}

// The fields that masters, replicas and Sentinels have in common, followed by `more`.
void write_instance(resp::ReplyWriter& reply, const Topology::Member& member,
                    const std::string& kind, const std::string& name, const net::Address& address,
                    InstanceFields more) {
  const InstanceFields common = {
      {"name", name},
      {"ip", address.host},
      {"port", std::to_string(address.port)},
      {"runid", member.name},
      {"flags", member.down ? "s_down," + kind + ",disconnected" : kind},
      {"last-ok-ping-reply", std::to_string(member.silent_ms)},
  };
  reply.map(common.size() + more.size());
  for (const InstanceFields& fields : {common, more}) {
    for (const auto& [field, value] : fields) {
      reply.bulk(field);
      reply.bulk(value);
    }
  }
}

void sentinel_master(ClientContext& client, const Topology& topology) {
  const Topology::Member* master = topology.master();
  if (master == nullptr) return client.reply().error(kNoMaster);
  const uint64_t timeout_ms = client.config().raft.election_timeout_ms;
  write_instance(client.reply(), *master, "master", master_name_of(client), master->client,
                 {{"down-after-milliseconds", std::to_string(timeout_ms)},
                  {"role-reported", "master"},
                  {"config-epoch", std::to_string(topology.term)},
                  {"num-slaves", std::to_string(topology.replicas().size())},
                  {"num-other-sentinels", std::to_string(other_sentinels(client, topology).size())},
                  {"quorum", std::to_string(topology.quorum)}});
}

void sentinel_replicas(ClientContext& client, const Topology& topology) {
  const Topology::Member* master = topology.master();
  const auto replicas = topology.replicas();
  client.reply().array(replicas.size());
  for (const Topology::Member* member : replicas) {
    write_instance(client.reply(), *member, "slave", member->client.text(), member->client,
                   {{"role-reported", "slave"},
                    {"master-link-status", master != nullptr && !member->down ? "ok" : "err"},
                    {"master-host", master != nullptr ? master->client.host : "?"},
                    {"master-port", master != nullptr ? std::to_string(master->client.port) : "0"},
                    {"slave-priority", member->voter ? "100" : "0"},
                    {"slave-repl-offset", std::to_string(member->offset)}});
  }
}

void sentinel_sentinels(ClientContext& client, const Topology& topology) {
  const auto others = other_sentinels(client, topology);
  client.reply().array(others.size());
  for (const auto& [member, address] : others) {
    write_instance(client.reply(), *member, "sentinel", member->name, address, {});
  }
}

void sentinel_ckquorum(ClientContext& client, const Topology& topology) {
  if (topology.leader == raft::kNoNode) {
    return client.reply().error("NOQUORUM this node knows no leader that a majority follows");
  }
  const auto usable = std::ranges::count_if(
      topology.members, [](const Topology::Member& each) { return each.voter && !each.down; });
  client.reply().simple(
      fmt::format("OK {} usable Sentinels. An election needs {}", usable, topology.quorum));
}

// A subcommand whose argument is the master's name.
template <void (*kAnswer)(ClientContext&, const Topology&)>
void about_master(ClientContext& client, Args args) {
  if (args[2] != master_name_of(client)) {
    return client.reply().error("ERR No such master with that name");
  }
  kAnswer(client, *client.node().topology());
}

void sentinel_masters(ClientContext& client, Args) {
  const auto topology = client.node().topology();
  if (topology->master() == nullptr) return client.reply().array(0);
  client.reply().array(1);
  sentinel_master(client, *topology);
}

void sentinel_master_address(ClientContext& client, Args args) {
  const auto topology = client.node().topology();
  const Topology::Member* master = topology->master();
  if (master == nullptr || args[2] != master_name_of(client)) return client.reply().null_array();
  client.reply().array(2);
  client.reply().bulk(master->client.host);
  client.reply().bulk(std::to_string(master->client.port));
}

void sentinel_myid(ClientContext& client, Args) {
  const NodeIdentity& identity = client.node().identity;
  client.reply().bulk(member_name(identity.cluster, identity.node));
}

void sentinel_role(ClientContext& client, Args) {
  client.reply().array(2);
  client.reply().bulk("sentinel");
  client.reply().array(1);
  client.reply().bulk(master_name_of(client));
}

void sentinel_info(ClientContext& client, Args args) {
  const auto wanted = [args](std::string_view section) {
    return args.size() == 1 || std::ranges::any_of(args.subspan(1), [&](std::string_view arg) {
             return same_word(arg, section) || same_word(arg, "default") || same_word(arg, "all") ||
                    same_word(arg, "everything");
           });
  };
  const NodeIdentity& identity = client.node().identity;
  std::string text;
  if (wanted("server")) {
    text = fmt::format(
        "# Server\r\nredis_version:{}\r\nredis_mode:sentinel\r\nrun_id:{}\r\ntcp_port:{}\r\n",
        kRedisVersion, identity.run_id, client.config().sentinel.port);
  }
  if (wanted("sentinel")) {
    const auto topology = client.node().topology();
    const Topology::Member* master = topology->master();
    text += fmt::format(
        "{}# Sentinel\r\nsentinel_masters:1\r\nsentinel_tilt:0\r\n"
        "master0:name={},status={},address={},slaves={},sentinels={}\r\n",
        text.empty() ? "" : "\r\n", master_name_of(client), master != nullptr ? "ok" : "odown",
        master != nullptr ? master->client.text() : "?:0", topology->replicas().size(),
        other_sentinels(client, *topology).size() + 1);
  }
  client.reply().verbatim("txt", text);
}

void sentinel_help(ClientContext& client, Args);

constexpr LocalFamily kSentinelFamily{"sentinel", "@slow", kLoadingStale};

constexpr CommandSpec sentinel_row(std::string_view name, int arity, std::string_view summary,
                                   void (*run)(ClientContext&, Args)) {
  return local_row(kSentinelFamily, name, arity, "2.8.4", "O(N) where N is the number of members",
                   summary, arity == 3 ? "master-name" : "", run);
}

constexpr CommandSpec kSentinelRows[] = {
    container_row(kSentinelFamily, "sentinel", "2.8.4", "A container for Sentinel commands"),
    sentinel_row("sentinel|get-master-addr-by-name", 3, "Show the leader's host and port",
                 sentinel_master_address),
    sentinel_row("sentinel|masters", 2, "Describe the leader, in a list", sentinel_masters),
    sentinel_row("sentinel|master", 3, "Describe the leader", about_master<sentinel_master>),
    sentinel_row("sentinel|get-primary-addr-by-name", 3, "The same as GET-MASTER-ADDR-BY-NAME",
                 sentinel_master_address),
    sentinel_row("sentinel|primaries", 2, "The same as MASTERS", sentinel_masters),
    sentinel_row("sentinel|primary", 3, "The same as MASTER", about_master<sentinel_master>),
    sentinel_row("sentinel|replicas", 3, "Describe the members that do not lead",
                 about_master<sentinel_replicas>),
    sentinel_row("sentinel|slaves", 3, "The same as REPLICAS", about_master<sentinel_replicas>),
    sentinel_row("sentinel|sentinels", 3, "Describe the Sentinel ports of the other members",
                 about_master<sentinel_sentinels>),
    sentinel_row("sentinel|ckquorum", 3, "Check that a majority follows a leader",
                 about_master<sentinel_ckquorum>),
    sentinel_row("sentinel|myid", 2, "Show this node's name", sentinel_myid),
    help_row(kSentinelFamily, "sentinel|help", "6.2.0", sentinel_help),
    sentinel_row("role", 1, "Show that this is a Sentinel", sentinel_role),
    sentinel_row("info", -1, "Describe this Sentinel", sentinel_info),
};

void sentinel_help(ClientContext& client, Args) {
  write_help(kSentinelRows, "SENTINEL", client.reply());
}

}  // namespace

std::span<const CommandSpec> sentinel_commands() {
  return kSentinelRows;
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

}  // namespace kvorum::server

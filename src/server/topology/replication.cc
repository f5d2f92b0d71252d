#include "server/topology/replication.h"

#include <fmt/format.h>

namespace kvorum::server {

namespace {

// Clients expect a host and a port even if there is no master.
net::Address shown_master(const Topology& topology) {
  const Topology::Member* master = topology.master();
  return master != nullptr ? master->client : net::Address{"?", 0, {}};
}

}  // namespace

void write_role(const Topology& topology, uint64_t offset, resp::ReplyWriter& reply) {
  if (!topology.leads()) {
    const net::Address master = shown_master(topology);
    reply.array(5);
    reply.bulk("slave");
    reply.bulk(master.host);
    reply.integer(master.port);
    reply.bulk(topology.leader != raft::kNoNode ? "connected" : "connect");
    return reply.integer(static_cast<int64_t>(offset));
  }
  const auto replicas = topology.live_replicas();
  reply.array(3);
  reply.bulk("master");
  reply.integer(static_cast<int64_t>(offset));
  reply.array(replicas.size());
  for (const Topology::Member* member : replicas) {
    reply.array(3);
    reply.bulk(member->client.host);
    reply.bulk(std::to_string(member->client.port));
    reply.bulk(std::to_string(member->offset));
  }
}

bool appears_as_replica(const Topology& topology, const Config& config) {
  return !topology.leads() &&
         (config.sentinel.port != 0 || config.server.mode == ServerMode::kCluster ||
          config.server.follower_role == FollowerRole::kReplica);
}

std::string replication_lines(const Topology& topology, const Config& config, uint64_t offset) {
  if (appears_as_replica(topology, config)) {
    const net::Address master = shown_master(topology);
    return fmt::format(
        "role:slave\r\nmaster_host:{}\r\nmaster_port:{}\r\nmaster_link_status:{}\r\n"
        "slave_repl_offset:{}\r\nslave_read_only:0\r\nconnected_slaves:0\r\n",
        master.host, master.port, topology.leader != raft::kNoNode ? "up" : "down", offset);
  }
  if (!topology.leads()) return "role:master\r\nconnected_slaves:0\r\n";
  const auto replicas = topology.live_replicas();
  std::string lines = fmt::format("role:master\r\nconnected_slaves:{}\r\n", replicas.size());
  for (size_t i = 0; i < replicas.size(); ++i) {
    const Topology::Member& member = *replicas[i];
    lines +=
        fmt::format("slave{}:ip={},port={},state=online,offset={},lag={}\r\n", i,
                    member.client.host, member.client.port, member.offset, member.silent_ms / 1000);
  }
  return lines;
}

}  // namespace kvorum::server

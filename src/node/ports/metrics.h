// The node's metrics, as listed in docs/reference/metrics.md. Writing them waits for nothing.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "frontend/consul/counters.h"
#include "frontend/dns/counters.h"
#include "frontend/etcd/counters.h"
#include "node/certificates.h"
#include "node/ports/registry_counters.h"
#include "raft/core.h"
#include "server/commands/info.h"
#include "server/health/problems.h"
#include "server/loop_stats.h"
#include "server/node_services.h"

namespace kvorum::server {

// What is not in NodeState and had to be collected.
struct MetricSamples {
  LoopStats loops;
  raft::CoreStatus raft;
  UnixMillis raft_time = 0;  // the cluster time of that sample
  std::vector<Problem> problems;
  storage::StoreStats store;
  KeyCounts databases;
  std::vector<command::CachePool> cache_pools;
  std::vector<Certificates::Expiry> certificates;
  std::shared_ptr<const kvorum::dns::Counters> dns = std::make_shared<kvorum::dns::Counters>();
  std::shared_ptr<const kvorum::consul::Counters> consul =
      std::make_shared<kvorum::consul::Counters>();
  std::shared_ptr<const kvorum::etcd::Counters> etcd = std::make_shared<kvorum::etcd::Counters>();
  std::shared_ptr<const RegistryCounters> registry = std::make_shared<RegistryCounters>();
  uint64_t unresponsive_parts = 0;
  bool ready = false;
};

// `config` is only read for limits.
std::string metrics_text(const NodeServices& node, const Config& config,
                         const MetricSamples& samples);

}  // namespace kvorum::server

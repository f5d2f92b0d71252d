// etcd's /version, /health, /livez and /readyz. They need no login, and show no keys. For the
// port's thread.
#pragma once

#include <memory>
#include <string_view>

#include "frontend/etcd/backend.h"
#include "grpc/exchange.h"

namespace kvorum::etcd::gateway {

// What the probes ask. Both links may do everything.
struct ProbedNode {
  const Backend& backend;
  const std::unique_ptr<Link> local_reads;
  const std::unique_ptr<Link> linearizable_reads;
};

bool is_probe(std::string_view path);
// `node` must outlive the result.
std::shared_ptr<grpc::ExchangeHandler> make_probe(grpc::Exchange& exchange, const ProbedNode& node,
                                                  std::string_view path, std::string_view query);

}  // namespace kvorum::etcd::gateway

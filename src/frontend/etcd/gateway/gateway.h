// Gateway: serves the requests on the etcd port that are not gRPC. For the port's thread. Destroy
// it after the last exchange.
#pragma once

#include <memory>
#include <utility>

#include "frontend/etcd/gateway/json_call.h"
#include "frontend/etcd/gateway/probes.h"

namespace kvorum::etcd::gateway {

class Gateway {
 public:
  Gateway(Accept accept, Backend& backend, std::unique_ptr<Link> own_linearizable_link)
      : accept_(std::move(accept)),
        node_{backend, backend.own_link(), std::move(own_linearizable_link)} {}

  // Null if it has ended the exchange.
  std::shared_ptr<grpc::ExchangeHandler> accept(grpc::Exchange& exchange) const;

 private:
  const Accept accept_;
  const ProbedNode node_;
};

}  // namespace kvorum::etcd::gateway

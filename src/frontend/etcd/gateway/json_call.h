// Makes an HTTP request with JSON look like a gRPC call to the service. For the port's thread.
#pragma once

#include <functional>
#include <memory>

#include "frontend/etcd/gateway/routes.h"
#include "grpc/exchange.h"

namespace kvorum::etcd::gateway {

// See Service::accept.
using Accept = std::function<std::shared_ptr<grpc::CallHandler>(grpc::Call&)>;

// `accept` must outlive the result.
std::shared_ptr<grpc::ExchangeHandler> make_json_call(grpc::Exchange& exchange, const Route& route,
                                                      const Accept& accept);

}  // namespace kvorum::etcd::gateway

#include "frontend/etcd/gateway/gateway.h"

#include "base/split.h"

namespace kvorum::etcd::gateway {

std::shared_ptr<grpc::ExchangeHandler> Gateway::accept(grpc::Exchange& exchange) const {
  std::string_view query = exchange.metadata(":path");
  const std::string_view path = take_until(query, '?');
  const Route* const route = find_route(path);
  if (route == nullptr && !is_probe(path)) {
    exchange.reply({404}, "Not Found\n");
    return nullptr;
  }
  const std::string_view allowed = route != nullptr ? "POST" : "GET";
  if (exchange.metadata(":method") != allowed) {
    exchange.reply({.status = 405, .allow = allowed}, "Method Not Allowed\n");
    return nullptr;
  }
  return route != nullptr ? make_json_call(exchange, *route, accept_)
                          : make_probe(exchange, node_, path, query);
}

}  // namespace kvorum::etcd::gateway

// The routes that change KV entries. `prefix` is consul.prefix. Used by the port's thread.
#pragma once

#include <string>

#include "frontend/consul/exchange.h"

namespace kvorum::consul {

// PUT and DELETE of /v1/kv.
void serve_kv_write(Exchange& exchange, const std::string& prefix);
void serve_transaction(Exchange& exchange, const std::string& prefix);

}  // namespace kvorum::consul

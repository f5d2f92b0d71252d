// The paths of etcd's JSON gateway, and the gRPC methods behind them. Any thread.
#pragma once

#include <string_view>

#include "etcd/schema.h"

namespace kvorum::etcd::gateway {

struct Route {
  std::string_view path;  // after the version
  std::string_view method;
  // The defaults are for calls that the service refuses.
  const schema::Message* request = &schema::kEmpty;
  const schema::Message* response = &schema::kOnlyHeader;
  bool is_stream = false;
};

// `path` has no query. Null if it is unknown.
const Route* find_route(std::string_view path);

}  // namespace kvorum::etcd::gateway

// The calls of etcd's API that have one request and one response, which RangeStream sends in
// chunks. For the port's thread.
#pragma once

#include <memory>

#include "frontend/etcd/context.h"
#include "grpc/call.h"

namespace kvorum::etcd {

// For any method that takes no stream of requests. One that the port does not serve fails with the
// reason.
std::shared_ptr<grpc::CallHandler> make_unary_call(Context& context, grpc::Call& call,
                                                   std::shared_ptr<Login> login);

}  // namespace kvorum::etcd

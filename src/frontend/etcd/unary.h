// The calls of etcd's API that have one request and one response. For the port's thread.
#pragma once

#include <memory>

#include "frontend/etcd/context.h"
#include "grpc/call.h"

namespace kvorum::etcd {

// For any method that is no stream. One that the port does not serve fails with the reason.
std::shared_ptr<grpc::CallHandler> make_unary_call(Context& context, grpc::Call& call);

}  // namespace kvorum::etcd

// Service: etcd's API on one event loop, for the calls of any transport. Create it before the loop
// runs, and destroy it after the last call.
#pragma once

#include <memory>

#include "frontend/etcd/census.h"
#include "frontend/etcd/context.h"
#include "frontend/etcd/own_writes.h"
#include "grpc/call.h"
#include "net/timer.h"

namespace kvorum::etcd {

class Service {
 public:
  Service(net::EventLoop& loop, Backend& backend, const ServiceOptions& options);

  // Null if it has finished the call.
  std::shared_ptr<grpc::CallHandler> accept(grpc::Call& call);
  std::shared_ptr<const Counters> counters() const { return context_.counters; }

 private:
  Checked<std::shared_ptr<Login>> login_for(const grpc::Call& call, std::string_view name);
  void tick();

  Context context_;
  OwnWrites own_writes_{context_};
  Census census_{context_};
  net::Timer tick_timer_;
  net::Timer sweep_timer_;
};

}  // namespace kvorum::etcd

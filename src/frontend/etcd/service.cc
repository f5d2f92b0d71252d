#include "frontend/etcd/service.h"

#include "frontend/etcd/stream.h"
#include "frontend/etcd/unary.h"

namespace kvorum::etcd {

namespace {

constexpr std::chrono::milliseconds kServiceTick{100};
constexpr std::chrono::seconds kHostSweepPeriod{30};

}  // namespace

Service::Service(net::EventLoop& loop, Backend& backend, const ServiceOptions& options)
    : context_{loop, backend, options},
      tick_timer_(loop, [this] { tick(); }),
      sweep_timer_(loop, [this] { context_.hosts.sweep(); }) {
  loop.on_turn_end([this] { context_.feed.advance(); });
  tick_timer_.every(kServiceTick);
  sweep_timer_.every(kHostSweepPeriod);
}

std::shared_ptr<grpc::CallHandler> Service::accept(grpc::Call& call) {
  if (requires_leader(call) && !context_.backend.has_leader()) {
    call.finish(status_of(Fault::kNoLeader));
    return nullptr;
  }
  const std::string_view method = call.method();
  if (method == "/etcdserverpb.Watch/Watch") return make_watch_stream(context_, call);
  if (method == "/etcdserverpb.Lease/LeaseKeepAlive") return make_keep_alive_stream(context_, call);
  return make_unary_call(context_, call);
}

void Service::tick() {
  const bool has_leader = context_.backend.has_leader();
  for (Stream* stream : context_.streams) stream->tick(has_leader);
  if (has_leader && context_.backend.is_ready()) own_writes_.tick();
}

}  // namespace kvorum::etcd

#include "frontend/etcd/service.h"

#include <algorithm>

#include "frontend/etcd/stream.h"
#include "frontend/etcd/unary.h"

namespace kvorum::etcd {

namespace {

constexpr std::chrono::milliseconds kServiceTick{100};
constexpr std::chrono::seconds kLoginSweepPeriod{30};

}  // namespace

Service::Service(net::EventLoop& loop, Backend& backend, const ServiceOptions& options)
    : context_{loop, backend, options},
      tick_timer_(loop, [this] { tick(); }),
      sweep_timer_(loop, [this] { context_.logins.sweep(); }) {
  loop.on_turn_end([this] { context_.feed.advance(); });
  tick_timer_.every(kServiceTick);
  sweep_timer_.every(kLoginSweepPeriod);
}

std::shared_ptr<grpc::CallHandler> Service::accept(grpc::Call& call) {
  const std::string_view method = call.method();
  const std::string_view* name = std::find(std::begin(kMethodNames), std::end(kMethodNames) - 1,
                                           method.substr(method.rfind('/') + 1));
  context_.counters->calls[static_cast<size_t>(name - kMethodNames)].fetch_add(
      1, std::memory_order_relaxed);
  Checked<std::shared_ptr<Login>> login = login_for(call, *name);
  if (!login) {
    call.finish(context_.counters->counted(status_of(login.error())));
    return nullptr;
  }
  const auto make = method == "/etcdserverpb.Watch/Watch"            ? make_watch_stream
                    : method == "/etcdserverpb.Lease/LeaseKeepAlive" ? make_keep_alive_stream
                                                                     : make_unary_call;
  return make(context_, call, *std::move(login));
}

// Clients send their outdated token also when they ask for a new one.
Checked<std::shared_ptr<Login>> Service::login_for(const grpc::Call& call, std::string_view name) {
  if (requires_leader(call) && !context_.backend.has_leader()) {
    return tl::unexpected(Fault::kNoLeader);
  }
  Logins& logins = context_.logins;
  if (name == "Authenticate" || name == "AuthStatus") return logins.anonymous(call.endpoints());
  return logins.of(call);
}

void Service::tick() {
  const bool has_leader = context_.backend.has_leader();
  Stream::Watches all;
  for (Stream* stream : context_.streams) {
    stream->tick(has_leader);
    stream->count_watches(all);
  }
  context_.counters->watches = all.open;
  context_.counters->parked_watches = all.parked;
  if (has_leader && context_.backend.is_ready()) own_writes_.tick();
}

}  // namespace kvorum::etcd

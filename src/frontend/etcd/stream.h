// Stream: a call that stays open, and has any number of requests and responses. For the port's
// thread.
#pragma once

#include <memory>
#include <utility>

#include "frontend/etcd/context.h"
#include "frontend/etcd/outbox.h"
#include "grpc/call.h"

namespace kvorum::etcd {

// Whether the client wants the call to fail while its member has no leader.
inline bool requires_leader(const grpc::Call& call) {
  return call.metadata("hasleader") == "true";
}

class Stream : public grpc::CallHandler {
 public:
  struct Watches {
    size_t open = 0;
    size_t parked = 0;
  };

  Stream(Context& context, grpc::Call& call, std::shared_ptr<Login> login)
      : context_(context),
        call_(call),
        login_(std::move(login)),
        outbox_(call, *context.slices, *context.counters, true),
        requires_leader_(requires_leader(call)),
        place_(context.streams.insert(context.streams.end(), this)) {}
  ~Stream() override { context_.streams.erase(place_); }
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // Called regularly.
  virtual void tick(bool has_leader) {
    if (requires_leader_ && !has_leader) end(status_of(Fault::kNoLeader));
  }
  virtual void count_watches(Watches&) const {}
  void on_shutdown() final { end(status_of(Fault::kStopped)); }

 protected:
  // Beyond these, the stream takes no further requests for the moment.
  static constexpr size_t kOpenRequestsMax = 1024;
  static constexpr uint64_t kBacklogBytesMax = 8 << 20;

  virtual void end(grpc::Status status) { outbox_.finish(std::move(status)); }
  void pace_input(size_t open_requests) {
    const bool is_backlogged = outbox_.backlog_bytes() >= kBacklogBytesMax;
    if (is_backlogged) call_.want_drained();
    call_.pause_input(is_backlogged || open_requests >= kOpenRequestsMax);
  }

  Context& context_;
  grpc::Call& call_;
  const std::shared_ptr<Login> login_;
  Outbox outbox_;

 private:
  const bool requires_leader_;
  const std::list<Stream*>::iterator place_;
};

std::shared_ptr<grpc::CallHandler> make_watch_stream(Context& context, grpc::Call& call,
                                                     std::shared_ptr<Login> login);
std::shared_ptr<grpc::CallHandler> make_keep_alive_stream(Context& context, grpc::Call& call,
                                                          std::shared_ptr<Login> login);

}  // namespace kvorum::etcd

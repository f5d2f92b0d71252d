#include "server/client/client_context.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::server {

namespace {

// Answers a command with an error once the disk hangs.
class DiskWaiter final : public Waiter {
 public:
  explicit DiskWaiter(const LoopContext& loop)
      : loop_(loop), began_(loop.request_time()), worked_at_(began_), steps_(steps()) {}

  std::optional<std::string> retry() override {
    constexpr std::chrono::seconds kWithoutProgress{30};
    constexpr std::chrono::hours kAtMost{2};  // enough to copy and verify a large backup
    const Monotonic now = loop_.request_time();
    if (const uint64_t done = steps(); std::exchange(steps_, done) != done) worked_at_ = now;
    const Monotonic hang = std::max<Monotonic>(kWithoutProgress, loop_.request_timeout());
    if (now - worked_at_ < hang && now - began_ < kAtMost) return std::nullopt;
    return "-UNCERTAIN the disk has not done this in time, and may still do it: see "
           "rdb_bgsave_in_progress in INFO, and the disk\r\n";
  }

 private:
  uint64_t steps() const {
    return loop_.node.state.store_steps.load() + loop_.node.state.backup_steps.load();
  }

  const LoopContext& loop_;
  const Monotonic began_;
  Monotonic worked_at_;
  uint64_t steps_;
};

}  // namespace

OpenRequest& hold_up(Session& session) {
  CHECK(!session.requests.is_held_up(), "a command replies later twice");
  OpenRequest& request = session.enqueue(OpenRequest::State::kElsewhere);
  request.barrier = true;
  request.local = std::make_unique<OpenRequest::Local>();
  return request;
}

std::string& ClientContext::output() {
  return session_.running ? session_.running->reply : session_.output();
}

Responder ClientContext::reply_later() {
  RequestQueue& queue = session_.requests;
  const uint64_t number = request_ != 0 ? request_ : queue.end();
  (request_ != 0 ? queue.at(number) : hold_up(session_)).state = OpenRequest::State::kElsewhere;
  return {parts_.context.mailbox,
          {session_.reference(), number},
          session_.protocol,
          reply_bytes_max(config())};
}

Responder ClientContext::reply_after_disk() {
  const Responder responder = reply_later();
  parts_.scheduler.supervise(session_, std::make_shared<DiskWaiter>(parts_.context),
                             {.period = std::chrono::milliseconds(250)});
  return responder;
}

void ClientContext::block(std::shared_ptr<Waiter> waiter, Scheduler::Terms terms) {
  reply_later();
  parts_.scheduler.block(session_, std::move(waiter), std::move(terms));
  // The client may have left.
  if (session_.input.ended) parts_.scheduler.cancel(session_, Cancel::kClosing);
}

}  // namespace kvorum::server

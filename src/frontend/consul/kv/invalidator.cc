#include "frontend/consul/kv/invalidator.h"

#include <algorithm>
#include <utility>

#include "frontend/consul/kv/scripts.h"

namespace kvorum::consul {

namespace {

constexpr std::chrono::milliseconds kInvalidationPause{500};
constexpr size_t kRunningInvalidationsMax = 256;

}  // namespace

Invalidator::Invalidator(Context& context, HasEnded has_ended)
    : context_(context),
      has_ended_(std::move(has_ended)),
      timer_(context.loop, [this] { send_due(); }) {}

void Invalidator::add(const std::string& id, Cause cause) {
  enqueue(id, cause, context_.backend.leads());
}

void Invalidator::enqueue(const std::string& id, Cause cause, bool is_urgent) {
  const auto [known, is_new] = causes_.emplace(id, cause);
  known->second = std::max(known->second, cause);
  if (is_new) queue_.emplace(context_.loop.now() + (is_urgent ? 0 : 1) * kInvalidationPause, id);
  timer_.once({});
}

void Invalidator::send_due() {
  while (!queue_.empty() && running_ < kRunningInvalidationsMax) {
    const Monotonic left = queue_.begin()->first - context_.loop.now();
    if (left.count() > 0) return timer_.once(std::chrono::ceil<std::chrono::milliseconds>(left));
    const auto next = causes_.extract(queue_.begin()->second);
    queue_.erase(queue_.begin());
    if (!has_ended_(next.key())) send(next.key(), next.mapped());
  }
}

void Invalidator::send(const std::string& id, Cause cause) {
  const auto done = [this, id, cause](const client::LoginLink::Outcome& outcome) {
    --running_;
    if (outcome) return timer_.once({});
    enqueue(id, cause, false);
    const client::Error& error = outcome.error();
    if (error.is_temporary() || !error.is_reply() || context_.loop.now() < silent_until_) return;
    silent_until_ = context_.loop.now() + std::chrono::minutes(1);
    context_.backend.warn(
        fmt::format("an invalid Consul session keeps its locks until {} can end it: {}",
                    error.lacks_access() ? "services.user" : "this member", error.message));
  };
  ++running_;
  const char* condition = cause == Cause::kLapsed ? "if-lapsed" : "always";
  context_.own_link.eval(end_session_script(), {}, {context_.config.consul.prefix, id, condition},
                         done);
}

}  // namespace kvorum::consul

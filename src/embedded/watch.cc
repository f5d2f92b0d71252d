#include "embedded/watch.h"

#include <utility>

#include "client/change.h"
#include "embedded/promise.h"
#include "resp/request_writer.h"

namespace kvorum::embedded {

namespace {

constexpr size_t kEventBytesMax = 1 << 20;
// Then other callbacks get their turn.
constexpr int kEventsPerDelivery = 256;

size_t memory_of(const resp::Value& event) {
  size_t bytes = sizeof(event);
  for (const resp::Value& part : event.elements) bytes += sizeof(part) + part.text.size();
  return bytes;
}

}  // namespace

Watch::Watch(WatchRequest request, std::shared_ptr<Callbacks> callbacks)
    : callbacks_(std::move(callbacks)),
      request_(std::move(request)),
      follower_({request_.pattern}, request_.after.empty() ? "now" : request_.after) {}

// From the node

void Watch::resume(Links& links) {
  std::unique_lock lock(mutex_);
  if (end_ || event_bytes_ >= kEventBytesMax || (link_ != nullptr && !link_->ended())) return;
  const auto calling = [weak = weak_from_this()](void (Watch::*handle)(const Outcome&)) {
    return [weak, handle](const Outcome& outcome) {
      if (const auto self = weak.lock()) ((*self).*handle)(outcome);
    };
  };
  // Only a state is read.
  const Consistency level =
      request_.after == client::kFromState ? Consistency::kLease : Consistency::kEventual;
  const std::shared_ptr<Link> link =
      links.open({request_.database, level}, calling(&Watch::received));
  link_ = link;
  const Request subscription{resp::encode_request(follower_.subscription()), 1};
  lock.unlock();
  link->send(subscription, calling(&Watch::confirmed));
}

void Watch::confirmed(const Outcome& outcome) {
  if (!outcome.ok()) return received(outcome);
  const std::lock_guard lock(mutex_);
  // A watch from now on starts with its first message, which has the id to resume from.
  started_ |= !request_.after.empty();
  changed_.notify_all();
}

void Watch::received(const Outcome& outcome) {
  std::unique_lock lock(mutex_);
  if (!outcome.ok()) {
    // resume() tries again. It may already have replaced the link that reports this.
    if (started_ && outcome.code == KVORUM_UNAVAILABLE) return link_->close();
    lock.unlock();
    return end(outcome);
  }
  const auto step = follower_.take(outcome.reply);
  if (end_ || !step || !step->event) return;
  if (step->event->kind != client::Event::Kind::kLost) return add_event(*step->event);
  lock.unlock();
  end(failure(KVORUM_COMPACTED, fmt::format("COMPACTED the changes after {} were deleted before "
                                            "they were read, or the id is of another cluster",
                                            step->event->id)));
}

// The caller holds the lock.
void Watch::add_event(const client::Event& event) {
  if (!std::exchange(started_, true)) changed_.notify_all();
  in_state_ |= event.kind == client::Event::Kind::kReset;
  const bool is_sync = event.kind == client::Event::Kind::kSync;
  if (is_sync && !std::exchange(in_state_, false) && !request_.sync) return;
  resp::Value parts{.type = resp::Value::Type::kArray};
  for (std::string_view part : {event.name, event.id, event.key, event.value.value_or("")}) {
    parts.elements.push_back(text_value(part));
  }
  if (client::lacks_value(event)) parts.elements.back() = {.type = resp::Value::Type::kNull};
  event_bytes_ += memory_of(parts);
  events_.push_back(std::move(parts));
  if (event_bytes_ >= kEventBytesMax) link_->set_paused(true);
  announce();
}

void Watch::end(const Outcome& why) {
  const std::lock_guard lock(mutex_);
  if (end_) return;
  end_ = why;
  if (link_ != nullptr) link_->close();
  announce();
}

// The caller holds the lock.
void Watch::announce() {
  changed_.notify_all();
  if (!calls_back_ || std::exchange(delivery_posted_, true)) return;
  callbacks_->add([self = shared_from_this()] { self->deliver(); });
}

// For the host program

Outcome Watch::wait_for_start() {
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return started_ || end_; });
  return started_ ? Outcome() : *end_;
}

std::optional<Outcome> Watch::poll(int64_t timeout_ms) {
  std::unique_lock lock(mutex_);
  wait_for(changed_, lock, timeout_ms, [this] { return !events_.empty() || end_; });
  if (events_.empty()) return end_;
  Outcome next{KVORUM_OK, std::move(events_.front())};
  events_.pop_front();
  event_bytes_ -= memory_of(next.reply);
  if (event_bytes_ < kEventBytesMax / 2) link_->set_paused(false);
  return next;
}

void Watch::each(std::function<void(Outcome)> callback) {
  {
    const std::lock_guard alone(delivering_);
    callback_ = std::make_shared<const std::function<void(Outcome)>>(std::move(callback));
    const std::lock_guard lock(mutex_);
    calls_back_ = true;
    announce();
  }
  callbacks_->flush();
}

void Watch::deliver() {
  {
    const std::lock_guard lock(mutex_);
    delivery_posted_ = false;
    if (events_.empty() && !end_) return;
    // The next delivery is posted first, because the callback may throw.
    if (!events_.empty()) announce();
  }
  for (int count = 0; count < kEventsPerDelivery && calls_back_; ++count) {
    const std::lock_guard alone(delivering_);
    const auto callback = callback_;
    std::optional<Outcome> next = callback != nullptr ? poll(0) : std::nullopt;
    if (!next) return;
    if (!next->ok()) callback_.reset();
    (*callback)(std::move(*next));
  }
}

void Watch::cancel() {
  {
    const std::lock_guard lock(mutex_);
    calls_back_ = false;
  }
  const std::lock_guard alone(delivering_);
  callback_.reset();
  end(failure(KVORUM_CLOSED, "the watch was closed"));
}

// Watches

void Watches::add(const std::shared_ptr<Watch>& watch) {
  std::unique_lock lock(mutex_);
  if (end_) return watch->end(*end_);
  watches_.push_back(watch);
  lock.unlock();
  watch->resume(links_);
}

void Watches::resume() {
  for (const std::shared_ptr<Watch>& watch : living()) watch->resume(links_);
}

void Watches::end(const Outcome& why) {
  {
    const std::lock_guard lock(mutex_);
    end_ = why;
  }
  for (const std::shared_ptr<Watch>& watch : living()) watch->end(why);
}

std::vector<std::shared_ptr<Watch>> Watches::living() {
  const std::lock_guard lock(mutex_);
  std::erase_if(watches_, [](const std::weak_ptr<Watch>& watch) { return watch.expired(); });
  std::vector<std::shared_ptr<Watch>> all;
  for (const std::weak_ptr<Watch>& weak : watches_) {
    if (auto watch = weak.lock()) all.push_back(std::move(watch));
  }
  return all;
}

}  // namespace kvorum::embedded

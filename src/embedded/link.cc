#include "embedded/link.h"

#include <utility>

#include "resp/request_writer.h"
#include "server/client/loop_group.h"

namespace kvorum::embedded {

namespace {

constexpr size_t kPendingRequestsMax = 10'000;
constexpr size_t kPendingBytesMax = 16 << 20;

// The node limits its replies itself. Those of scripts nest almost 8,000 levels.
constexpr resp::ReplyLimits kOwnReplies{.depth_max = 8192,
                                        .bulk_bytes_max = size_t{1} << 32,
                                        .line_bytes_max = size_t{1} << 32,
                                        .values_max = size_t{1} << 32};

}  // namespace

Request& Request::add(command::Args words) {
  resp::append_request(bytes, words);
  ++commands;
  return *this;
}

Link::Link(Links& links, Listener listener)
    : links_(links), listener_(std::move(listener)), parser_(kOwnReplies) {}

void Link::send(const Request& request, Done done) {
  std::unique_lock lock(mutex_);
  room_.wait(lock, [this] {
    return end_ || (pending_.size() < kPendingRequestsMax && pending_bytes_ < kPendingBytesMax);
  });
  if (end_) {
    lock.unlock();
    return done(*end_);
  }
  // In this order, requests and replies still match if memory runs out.
  schedule();
  unsent_.reserve(unsent_.size() + request.bytes.size());
  pending_.push_back({std::move(done), request.commands, request.bytes.size(), request.writes});
  pending_bytes_ += request.bytes.size();
  unsent_.append(request.bytes);
}

void Link::set_paused(bool paused) {
  if (paused_.exchange(paused) == paused || paused) return;
  const std::lock_guard lock(mutex_);
  schedule();
}

void Link::close() {
  const std::lock_guard lock(mutex_);
  closing_ = true;
  schedule();
}

bool Link::ended() {
  const std::lock_guard lock(mutex_);
  return end_.has_value();
}

// The caller holds the lock.
void Link::schedule() {
  if (end_ || scheduled_) return;
  loop_->post_task([self = shared_from_this()](server::LoopServices&) { self->feed_connection(); });
  scheduled_ = true;
}

void Link::feed_connection() {
  std::unique_lock lock(mutex_);
  if (end_) return;
  scheduled_ = false;
  const bool closing = closing_;
  const std::string bytes = std::exchange(unsent_, {});
  lock.unlock();
  closing ? connection_->close_now() : connection_->feed(bytes);
}

void Link::receive(std::string_view bytes) {
  parser_.feed(bytes);
  while (true) {
    Result<std::optional<resp::Value>> reply = parser_.next();
    if (!reply) return close();
    if (!*reply) return;
    answer(std::move(**reply));
  }
}

void Link::answer(resp::Value reply) {
  std::unique_lock lock(mutex_);
  if (end_) return;
  if (pending_.empty()) {
    lock.unlock();
    if (listener_) listener_(outcome_of(std::move(reply)));
    return;
  }
  if (const size_t commands = pending_.front().commands; commands > 1) {
    replies_.push_back(std::exchange(reply, {.type = resp::Value::Type::kArray}));
    if (replies_.size() < commands) return;
    reply.elements.swap(replies_);
  }
  const Pending answered = std::move(pending_.front());
  pending_.pop_front();
  pending_bytes_ -= answered.bytes;
  lock.unlock();
  room_.notify_all();
  answered.done(outcome_of(std::move(reply)));
}

void Link::disconnected() {
  end(failure(
      KVORUM_UNAVAILABLE,
      "the node closed the session, for example because of CLIENT KILL or an output limit"));
  links_.forget(shared_from_this());
}

void Link::end(const Outcome& why) {
  std::unique_lock lock(mutex_);
  if (end_) return;
  end_ = why;
  const std::deque<Pending> unanswered = std::exchange(pending_, {});
  lock.unlock();
  room_.notify_all();
  for (const Pending& request : unanswered) {
    request.done(request.writes
                     ? failure(KVORUM_UNCERTAIN, "the write may have happened: " + why.reply.text)
                     : why);
  }
  if (listener_) listener_(why);
}

void Links::attach(server::LoopGroup& loops) {
  const std::lock_guard lock(mutex_);
  loops_ = &loops;
}

void Links::detach(const Outcome& why) {
  std::unique_lock lock(mutex_);
  loops_ = nullptr;
  why_detached_ = why;
  const auto links = std::exchange(open_, {});
  lock.unlock();
  for (const std::shared_ptr<Link>& link : links) link->end(why);
}

std::shared_ptr<Link> Links::open(LinkOptions options, Link::Listener listener) {
  auto link = std::make_shared<Link>(*this, std::move(listener));
  const std::lock_guard lock(mutex_);
  if (loops_ == nullptr) {
    link->end_ = why_detached_;
    return link;
  }
  open_.insert(link);
  const uint64_t id = loops_->next_session_id();
  link->loop_ = &loops_->loop_of(id);
  link->loop_->post_task([link, id, options](server::LoopServices&) {
    server::Session& session = link->loop_->add_embedded(link, id);
    session.database = options.database;
    session.choose_consistency(options.consistency, std::nullopt);
    link->connection_ = session.connection;
  });
  return link;
}

void Links::forget(const std::shared_ptr<Link>& link) {
  const std::lock_guard lock(mutex_);
  open_.erase(link);
}

}  // namespace kvorum::embedded

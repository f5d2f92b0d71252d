#include "cli/watch/feed.h"

#include <algorithm>

#include "cli/node_option.h"
#include "cli/printing.h"
#include "cli/subcommands.h"

namespace kvorum::cli {

namespace {

// By default, a node that follows its leader sends `sync` every 5 seconds.
constexpr Millis kFeedSilenceMax{15000};

}  // namespace

Result<resp::Value> Feed::call(const Request& request) {
  auto reply = client_.call(request);
  if (!reply) return failed(reply.error());
  return std::move(*reply);
}

Result<KeyValues> Feed::read(const Request& fetch) {
  const Result<resp::Value> reply = call(fetch);
  if (!reply) return tl::unexpected(reply.error());
  return follower_.take_all(*reply).map(KeyValues::of);
}

Result<KeyValues> Feed::read_each(const std::vector<std::string>& patterns) {
  KeyValues all;
  for (const std::string& pattern : patterns) {
    Result<KeyValues> part = read(client::fetch_all(pattern));
    if (!part) return part;
    if (all.id.empty()) all.id = part->id;
    all.exact_at = EventId::parse(part->id);
    all.keys.merge(part->keys);
  }
  return all;
}

// No command reads several patterns at once. So the further keys are read before and after the
// others. If they have changed in between, the watch repeats those changes.
Result<KeyValues> Feed::read(const std::string& pattern, const std::vector<std::string>& further) {
  Result<KeyValues> before = read_each(further);
  if (!before) return before;
  Result<KeyValues> values = read(client::fetch_all(pattern));
  if (!values) return values;
  Result<KeyValues> after = before->id == values->id ? before : read_each(further);
  if (!after) return after;
  if (after->keys != before->keys) values->exact_at = after->exact_at;
  values->keys.merge(after->keys);
  std::vector<std::string> patterns = further;
  patterns.push_back(pattern);
  follower_ = client::Follower(std::move(patterns), values->exact_at ? before->id : values->id);
  return values;
}

Status Feed::check_readable(const std::vector<std::string>& keys) {
  constexpr size_t kKeysPerRequest = 1000;
  for (size_t at = 0, count = kKeysPerRequest; at < keys.size();) {
    Request request{"FETCH"};
    for (size_t i = at; i < std::min(at + count, keys.size()); ++i) request.push_back(keys[i]);
    const auto reply = client_.call(request);
    if (reply) {
      at += count;
    } else if (reply.error().kind != client::ErrorKind::kDenied) {
      return failed(reply.error());
    } else if (!reply.error().denies_key()) {
      refused_ = true;
      return fail("can't tell whether '{}' is missing or may not be read: allow the user FETCH",
                  printable(keys[at]));
    } else if (count > 1) {
      count = 1;
    } else {
      refused_ = true;
      return fail("the user may not read '{}', so nothing is updated", printable(keys[at]));
    }
  }
  return ok();
}

Result<std::optional<std::string>> Feed::option(const std::string& name) {
  const auto value = node_option(client_, name);
  if (!value) return failed(value.error());
  return *value;
}

Status Feed::subscribe() {
  if (const auto connected = client_.connect(); !connected) return failed(connected.error());
  subscribed_ = true;
  drained_ = false;
  silent_at_ = now() + kFeedSilenceMax;
  if (const auto sent = client_.send(follower_.subscription()); !sent) return failed(sent.error());
  return ok();
}

Status Feed::unsubscribe() {
  if (!std::exchange(subscribed_, false)) return ok();
  if (const auto sent = client_.send({"PUNSUBSCRIBE"}); !sent) return failed(sent.error());
  const Deadline deadline = now() + kFeedSilenceMax;
  while (true) {
    const auto received = client_.receive(deadline);
    if (!received) return tl::unexpected(received.error());
    if (!*received) return fail("the node does not reply");
    const resp::Value& reply = **received;
    if (reply.is_error()) return failed(client::classify(reply.text));
    if (!reply.elements.empty() && reply.elements[0].text == "punsubscribe") return ok();
  }
}

Result<std::optional<client::Event>> Feed::next() {
  auto received = client_.receive(now());
  if (!received) return tl::unexpected(received.error());
  drained_ = !received->has_value();
  if (drained_ && now() >= silent_at_) return fail("the node is silent, or has lost its leader");
  if (drained_) return std::nullopt;
  silent_at_ = now() + kFeedSilenceMax;
  message_ = std::move(**received);
  if (message_.is_error()) lost_after_ = position();
  const auto step = follower_.take(message_);
  if (!step) {
    if (step.error().kind != client::ErrorKind::kCompacted) return failed(step.error());
    subscribed_ = false;
    if (std::exchange(offered_, position()) != lost_after_) return client::Event::lost(lost_after_);
    // No id of a busy cache stays valid. The loss is reported once the new watch has begun.
    offered_.clear();
    follower_.start_over();
    return std::nullopt;
  }
  has_worked_ = true;
  if (step->event) reported_.clear();
  if (step->after_gap) return client::Event::lost(lost_after_);
  return step->event;
}

bool Feed::recover(const Error& error) {
  if (std::exchange(reported_, error.message) != error.message) report(error.message);
  const bool refused = std::exchange(refused_, false);
  subscribed_ = false;
  client_.disconnect();
  return has_worked_ || !refused;
}

tl::unexpected<Error> Feed::failed(const client::Error& error) {
  using enum client::ErrorKind;
  refused_ = error.lacks_access() || error.kind == kInvalid || error.kind == kUnknownCommand ||
             error.kind == kTooManyClients;
  return fail("{}", error.message);
}

}  // namespace kvorum::cli

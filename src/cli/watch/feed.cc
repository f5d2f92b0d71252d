#include "cli/watch/feed.h"

#include "cli/subcommands.h"

namespace kvorum::cli {

namespace {

// By default, a node that follows its leader sends `sync` every 5 seconds.
constexpr Millis kFeedSilenceMax{15000};

Change parse_change(const std::string& channel, const std::string& message) {
  const size_t event_end = message.find(' ');
  const size_t id_end = message.find(' ', event_end + 1);
  Change change{message.substr(event_end + 1, id_end - event_end - 1),
                message.substr(0, event_end)};
  if (channel.starts_with("__watch__:")) change.key = channel.substr(channel.find(':') + 1);
  if (id_end != std::string::npos) change.value = message.substr(id_end + 1);
  return change;
}

}  // namespace

std::string literal_pattern(std::string_view key) {
  std::string pattern;
  for (const char byte : key) {
    if (byte == '*' || byte == '?' || byte == '[' || byte == '\\') pattern += '\\';
    pattern += byte;
  }
  return pattern;
}

Result<resp::Value> Feed::call(const Request& request) {
  Result<resp::Value> reply = client_.call(request);
  if (reply && reply->is_error()) return refusal(reply->text);
  return reply;
}

Status Feed::subscribe(std::string_view after) {
  if (Status status = client_.connect(); !status) return status;
  subscribed_ = true;
  drained_ = false;
  silent_at_ = now() + kFeedSilenceMax;
  return client_.send({"PSUBSCRIBE", fmt::format("__watch__@{}:{}", after, pattern_)});
}

Status Feed::unsubscribe() {
  if (!std::exchange(subscribed_, false)) return ok();
  if (Status status = client_.send({"PUNSUBSCRIBE"}); !status) return status;
  const Deadline deadline = now() + kFeedSilenceMax;
  while (true) {
    const auto received = client_.receive(deadline);
    if (!received) return tl::unexpected(received.error());
    if (!*received) return fail("the node does not reply");
    const resp::Value& reply = **received;
    if (reply.is_error()) return refusal(reply.text);
    if (!reply.elements.empty() && reply.elements[0].text == "punsubscribe") return ok();
  }
}

Result<std::optional<Change>> Feed::next() {
  const auto received = client_.receive(now());
  if (!received) return tl::unexpected(received.error());
  drained_ = !received->has_value();
  if (drained_ && now() >= silent_at_) return fail("the node is silent, or has lost its leader");
  if (drained_) return std::nullopt;
  silent_at_ = now() + kFeedSilenceMax;
  const resp::Value& reply = **received;
  if (reply.is_error()) {
    if (!reply.text.starts_with("COMPACTED ")) return refusal(reply.text);
    subscribed_ = false;
    return Change{reply.text.substr(reply.text.rfind(' ') + 1), "compacted"};
  }
  has_worked_ = true;
  if (reply.elements.size() != 4) return std::nullopt;  // the confirmation
  reported_.clear();
  return parse_change(reply.elements[2].text, reply.elements[3].text);
}

bool Feed::recover(const Error& error) {
  if (std::exchange(reported_, error.message) != error.message) report(error.message);
  const bool refused = std::exchange(refused_, false) || client_.rejected();
  subscribed_ = false;
  client_.disconnect();
  return has_worked_ || !refused;
}

tl::unexpected<Error> Feed::refusal(const std::string& reply) {
  refused_ = reply.starts_with("ERR") || reply.starts_with("NOAUTH") || reply.starts_with("NOPERM");
  return fail("{}", reply);
}

}  // namespace kvorum::cli

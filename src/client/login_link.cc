#include "client/login_link.h"

#include <openssl/sha.h>

#include <array>
#include <utility>

namespace kvorum::client {

Script::Script(std::string_view lua) : source(lua) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(lua.data()), lua.size(), digest.data());
  sha1 = fmt::format("{:02x}", fmt::join(digest, ""));
}

// Nothing is pipelined behind the login: after a wrong password it would run as the default user.
void LoginLink::call(std::vector<Request> requests, Done done) {
  const size_t replies = requests.size();
  calls_.push_back({std::move(requests), replies, std::nullopt, std::move(done)});
  if (!link_.is_open()) {
    logged_in_ = false;
    const Request hello = access_.hello();
    return link_.call({&hello, 1}, [this](const resp::Value& reply) { on_hello(reply); });
  }
  if (!logged_in_) return;
  send(calls_.back());
  finish_empty_calls();
}

void LoginLink::eval(const Script& script, const Request& keys, const Request& arguments,
                     Done done) {
  Request request{"EVALSHA", script.sha1, std::to_string(keys.size())};
  request.insert(request.end(), keys.begin(), keys.end());
  request.insert(request.end(), arguments.begin(), arguments.end());
  std::vector<Request> by_hash(1, request);
  call(std::move(by_hash), [this, source = script.source, again = std::move(request),
                            then = std::move(done)](const Outcome& outcome) mutable {
    if (outcome || outcome.error().kind != ErrorKind::kUnknownScript) return then(outcome);
    again[0] = "EVAL";
    again[1] = source;
    call({again}, std::move(then));
  });
}

void LoginLink::close_if_idle_since(Monotonic time) {
  if (!is_busy() && link_.is_open() && link_.active_at() <= time) link_.close();
}

void LoginLink::on_hello(const resp::Value& reply) {
  if (reply.is_error()) {
    link_.close();
    return on_link_lost(classify(reply.text));
  }
  logged_in_ = true;
  for (Call& call : calls_) send(call);
  finish_empty_calls();
}

void LoginLink::send(Call& call) {
  if (call.unsent.empty()) return;
  const std::vector<Request> requests = std::exchange(call.unsent, {});
  link_.call(requests, [this](const resp::Value& reply) { on_reply(reply); });
}

void LoginLink::on_reply(const resp::Value& reply) {
  Call& first = calls_.front();
  if (reply.is_error() && !first.error) first.error = classify(reply.text);
  if (--first.replies > 0) return;
  const Call call = std::move(first);
  calls_.pop_front();
  call.done(call.error ? Outcome(tl::unexpected(*call.error)) : Outcome(&reply));
  finish_empty_calls();
}

void LoginLink::finish_empty_calls() {
  while (logged_in_ && !calls_.empty() && calls_.front().replies == 0) {
    const Done done = std::move(calls_.front().done);
    calls_.pop_front();
    const resp::Value nothing;
    done(&nothing);
  }
}

void LoginLink::on_link_lost(const Error& error) {
  const bool sent = std::exchange(logged_in_, false);
  const Error unsent{{"TRYAGAIN this node does not serve clients now"}, ErrorKind::kUnavailable};
  const Outcome outcome = tl::unexpected(sent || error.is_reply() ? error : unsent);
  for (const Call& call : std::exchange(calls_, {})) call.done(outcome);
}

}  // namespace kvorum::client

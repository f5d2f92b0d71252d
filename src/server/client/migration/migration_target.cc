#include "server/client/migration/migration_target.h"

#include <algorithm>
#include <utility>

#include "net/connection_set.h"

namespace kvorum::server {

namespace {

// In Redis' words.
constexpr std::string_view kNotConnected = "IOERR error or timeout connecting to the client";
constexpr std::string_view kNoReply = "IOERR error or timeout reading to target instance";

}  // namespace

MigrationTarget::MigrationTarget(net::EventLoop& loop, std::chrono::milliseconds timeout)
    : loop_(loop), timeout_(timeout), connector_(loop), timer_(loop, [this] { time_passed(); }) {}

void MigrationTarget::call(const net::Address& address, Requests greeting, Requests commands,
                           Done done) {
  greeting_ = std::move(greeting);
  commands_ = std::move(commands);
  done_ = std::move(done);
  connector_.connect(address, timeout_,
                     [this](Result<net::Fd> socket) { connected(std::move(socket)); });
}

void MigrationTarget::connected(Result<net::Fd> socket) {
  if (!socket) {
    answer_.failure = kNotConnected;
    return finish();
  }
  connection_ = &loop_.connections().add(*std::move(socket), *this);
  timer_.once(timeout_);
  send(greeting_);
}

void MigrationTarget::send(Requests& requests) {
  connection_->out().append(requests.bytes);
  requests.bytes = {};
}

size_t MigrationTarget::on_input(net::Connection&, std::string_view input) {
  parser_.feed(input);
  while (!connection_->closing()) {
    const Result<std::optional<resp::Value>> reply = parser_.next();
    if (!reply) {
      end(std::string(kNoReply));
    } else if (*reply) {
      replied(**reply);
    } else {
      break;
    }
  }
  return input.size();
}

void MigrationTarget::replied(const resp::Value& reply) {
  if (greeted_ < greeting_.count) {
    if (reply.is_error()) return end("ERR Target instance replied with error: " + reply.text);
    if (++greeted_ == greeting_.count) send(commands_);
    return;
  }
  answer_.errors.push_back(reply.is_error() ? reply.text : std::string());
  if (answer_.errors.size() == commands_.count) end({});
}

void MigrationTarget::time_passed() {
  const Monotonic silent = loop_.now() - connection_->active_at();
  if (silent >= timeout_) return end(std::string(kNoReply));
  timer_.once(std::chrono::ceil<std::chrono::milliseconds>(timeout_ - silent));
}

void MigrationTarget::end(std::string failure) {
  answer_.failure = std::move(failure);
  connection_->close_now();
}

void MigrationTarget::on_closed(net::Connection&, net::CloseReason reason) {
  connection_ = nullptr;
  timer_.cancel();
  if (reason != net::CloseReason::kClosedHere) answer_.failure = kNoReply;
  finish();
}

void MigrationTarget::finish() {
  const Done done = std::move(done_);
  done(std::move(answer_));
}

}  // namespace kvorum::server

#include "server/session/output_limits.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "base/logger.h"
#include "net/connection_set.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

// Replies that a client may leave unread before it has authenticated, as in Redis: its first buffer
// of replies, and 1 KiB.
constexpr size_t kStrangerOutputMax = (16 << 10) + 1024;
// Less output is only counted at the end of the turn.
constexpr size_t kUncountedOutputMax = 16 << 10;

}  // namespace

const OutputBufferLimit& OutputLimits::of(const Session& session) const {
  if (session.port->output_limit) return *session.port->output_limit;
  const Config::Server& server = loop_.config().server;
  // These clients receive messages that they did not request one by one.
  const bool listens =
      session.subscribed() || (session.tracking != nullptr && session.tracking->options.broadcast);
  return listens ? server.output_buffer_pubsub : server.output_buffer_normal;
}

size_t OutputLimits::unread_bytes_max(const Session& session) const {
  if (must_authenticate(session)) return kStrangerOutputMax;
  const uint64_t hard = of(session).hard_bytes;
  return hard > 0 ? hard : std::numeric_limits<size_t>::max();
}

void OutputLimits::check(Session& session) {
  size_t unsent = session.connection->output_bytes();
  loop_.stats.output_bytes_max = std::max<uint64_t>(loop_.stats.output_bytes_max, unsent);
  const uint64_t sent = session.connection->sent_bytes();
  unsent -= std::min<uint64_t>(unsent, std::max(session.watcher.state_ends_at, sent) - sent);
  const OutputBufferLimit& limit = of(session);
  bool over_soft = limit.soft_bytes > 0 && unsent > limit.soft_bytes;
  if (!over_soft) {
    session.usage.over_soft_limit_since.reset();
  } else if (!session.usage.over_soft_limit_since) {
    session.usage.over_soft_limit_since = loop_.now();
  }
  bool over = limit.hard_bytes > 0 && unsent > limit.hard_bytes;
  over |= session.usage.over_soft_limit_since &&
          loop_.now() - *session.usage.over_soft_limit_since > std::chrono::seconds(limit.soft_s);
  over |= unsent > kStrangerOutputMax && must_authenticate(session);
  if (!over || session.connection->closed()) return;
  log_warning("client {} {} closed: {} bytes unsent are over client-output-buffer-limit",
              session.id, session.info.address, unsent);
  ++loop_.stats.closed_for_output;
  session.close_now();
}

void OutputLimits::check_message(Session& session) {
  check(session);
  net::Connection& connection = *session.connection;
  if (connection.output_bytes() < kUncountedOutputMax) return;
  if (std::exchange(turn_, loop_.now()) != loop_.now()) message_bytes_ = 0;
  const net::ConnectionSet& all = loop_.events.connections();
  const size_t before = all.held_bytes();
  connection.count_held();
  const size_t held = all.held_bytes();
  message_bytes_ = std::min(message_bytes_ + (held - std::min(held, before)), held);
  if (message_bytes_ <= pending_bytes_max_of(loop_.config())) return;
  log_warning(
      "client {} {} closed: it has {} bytes pending, and all clients together more than "
      "server.max_pending_bytes",
      session.id, session.info.address, connection.held_bytes());
  ++loop_.stats.closed_for_memory;
  session.close_now();
  message_bytes_ -= std::min(message_bytes_, held - std::min(held, all.held_bytes()));
}

}  // namespace kvorum::server

#include "server/session/input_pacing.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"

namespace kvorum::server {

namespace {

// If a connection's commands wait, no more is read from it than this. If they wait for the client
// to read replies, they continue beyond it: the client may have to send everything first.
constexpr size_t kHeldInputMax = 1 << 20;

// A connection that produces this much output has done enough in a turn.
constexpr size_t kOutputBytesEach = 1 << 20;

}  // namespace

void InputPacing::begin(Session& session, size_t input) {
  if (session.usage.resting && input <= kHeldInputMax) return;
  session.usage.resting = has_to_read(session, input);
  if (session.usage.resting) session.connection->want_drained();
}

size_t InputPacing::output_until_check(const Session& session, size_t unsent_before) const {
  return std::min(output_.unread_bytes_max(session), unsent_before + kOutputBytesEach);
}

bool InputPacing::may_continue(Session& session, size_t unsent_before) {
  output_.check(session);
  return !session.closing && session.connection->output_bytes() <= unsent_before + kOutputBytesEach;
}

void InputPacing::rest(Session& session, size_t input) {
  session.usage.resting = true;
  if (has_to_read(session, input)) {
    session.connection->want_drained();
  } else {
    next_turn_.push_back(session.reference());
  }
}

// Whether the client has to read replies before its next command runs. Not if there is a hard
// limit, because the connection is closed then, and not if the client may have to send everything
// first.
bool InputPacing::has_to_read(const Session& session, size_t input) const {
  const OutputBufferLimit& limit = output_.of(session);
  if (limit.hard_bytes > 0 || input > kHeldInputMax) return false;
  return session.connection->output_bytes() > std::max<size_t>(kOutputBytesEach, limit.soft_bytes);
}

// The input of a blocked client is read all the same, as in Redis: nothing else would show that the
// client has left.
void InputPacing::limit_input(Session& session, size_t held) {
  if (session.requests.is_blocked() && held > loop_.config().server.max_command_bytes) {
    log_warning(
        "client {} {} closed: it sent {} bytes behind a command that blocks, more than "
        "server.max_command_bytes",
        session.id, session.info.address, held);
    return session.close_now();
  }
  const bool waits = session.owes_reply() || session.usage.resting;
  if (waits && !session.requests.is_blocked() && held > kHeldInputMax) {
    session.connection->pause_reading();
  } else if (session.connection->reading_paused()) {
    session.connection->resume_reading();
  }
}

void InputPacing::drained(Session& session) {
  if (session.usage.resting) next_turn_.push_back(session.reference());
}

void InputPacing::finish_turn() {
  while (!next_turn_.empty() && continued_at_ != loop_.now()) {
    Session* session = loop_.sessions.find(next_turn_.front());
    next_turn_.pop_front();
    if (session == nullptr || !std::exchange(session->usage.resting, false)) continue;
    session->connection->process_again();
    continued_at_ = loop_.now();
  }
  if (!next_turn_.empty()) loop_.events.look_again();
}

}  // namespace kvorum::server

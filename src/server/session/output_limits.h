// OutputLimits: how much a client may leave unread (client-output-buffer-limit). Whoever appends to
// a connection's output calls check() afterwards, so no output grows without bound. Used by the
// loop's thread only.
#pragma once

#include <cstddef>

#include "config/config.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class OutputLimits {
 public:
  explicit OutputLimits(LoopContext& loop) : loop_(loop) {}

  // The limit for the kind of client that this is now.
  const OutputBufferLimit& of(const Session& session) const;
  // The number of unread bytes at which check() closes the connection immediately.
  size_t unread_bytes_max(const Session& session) const;
  // Closes the connection if its client leaves too much unread.
  void check(Session& session);
  // The same after a message that the client has not asked for. One write can send a great many to
  // every listener, so server.max_pending_bytes cannot wait for the end of the turn.
  void check_message(Session& session);

 private:
  LoopContext& loop_;
  // What messages have added in this turn to connections with much unsent output.
  Monotonic turn_{0};
  size_t message_bytes_ = 0;
};

}  // namespace kvorum::server

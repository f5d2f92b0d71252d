// How CLIENT LIST and CLIENT INFO describe a connection.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "server/session/session.h"

namespace kvorum::server {

// The session that runs CLIENT LIST or CLIENT INFO, and this command.
struct AskingClient {
  uint64_t id = 0;
  std::string_view command;
  size_t argument_bytes = 0;
};

// One line with the fields of Redis 7.4, including the line break. Fields without a counterpart in
// kvorum are 0: qbuf-free, rbs, rbp and oll describe buffers that it does not have.
std::string client_line(const Session& session, Monotonic now, const AskingClient& asker);

// Redis' letters, in Redis' order. `asks`: the session runs the command that wants them.
std::string client_flags(const Session& session, bool asks);
bool is_unix_socket(std::string_view address);

}  // namespace kvorum::server

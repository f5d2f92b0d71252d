// SlowNote: something took too long. The thread that noticed it sends this to loop 0, which keeps
// SLOWLOG and LATENCY.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "command/spec.h"

namespace kvorum::replica {

// The names of events in LATENCY.
inline constexpr std::string_view kEventCommand = "command";
inline constexpr std::string_view kEventFastCommand = "fast-command";
inline constexpr std::string_view kEventWalSync = "wal-sync";
inline constexpr std::string_view kEventCheckpoint = "checkpoint";
// Notes about sizes, for COMMANDLOG.
inline constexpr std::string_view kEventLargeRequest = "large-request";
inline constexpr std::string_view kEventLargeReply = "large-reply";

struct SlowNote {
  std::string_view event;  // one of the names above
  UnixMillis at = 0;
  Monotonic elapsed{0};
  // Only for a command that SLOWLOG may show; otherwise empty.
  std::vector<std::string> args = {};  // shortened
  std::string address = {};
  std::string client_name = {};
  int64_t bytes = 0;  // of a large request or reply
};

// The arguments as SLOWLOG keeps them, so that a huge command takes little memory: at most 32, of
// at most 128 bytes, and a note of what was left out.
std::vector<std::string> shortened(command::Args args);
inline std::string_view shortened_name(std::string_view client_name) {
  constexpr size_t kBytesMax = 1024;
  return client_name.substr(0, kBytesMax);
}

// The arguments as the client sent them, with "(redacted)" instead of passwords, as in Redis.
std::vector<std::string_view> redacted(const command::CommandSpec& spec, command::Args args);

// Describes one command. `address` and `client_name` are empty if it is only known from the log.
SlowNote slow_command(const command::CommandSpec& spec, command::Args args, UnixMillis at,
                      Monotonic elapsed, std::string_view address, std::string_view client_name);

}  // namespace kvorum::replica

#include "server/client/dispatch/joining_commands.h"

#include <algorithm>
#include <string_view>

namespace kvorum::server {

namespace {

// None of them shows a key, a user, an option or another client, or changes anything but its own
// connection. docs/operations/clusters.md has the same list.
// clang-format off
constexpr std::string_view kServedWhileJoining[] = {
    // What clients send when they connect.
    "auth", "hello", "ping", "echo", "quit", "reset", "readonly", "readwrite",
    "client|id", "client|getname", "client|setname", "client|setinfo", "client|consistency",
    "client|reply", "command", "command|count", "command|docs", "command|info",
    // If MULTI were refused, the commands after it could run one by one.
    "multi", "discard", "unwatch",
    // What shows how far the node is.
    "info", "role", "raft|status", "raft|members"};
// clang-format on

}  // namespace

bool is_served_while_joining(const command::CommandSpec& spec) {
  return std::ranges::find(kServedWhileJoining, spec.name) != std::end(kServedWhileJoining);
}

// Most joins take milliseconds. But commands that are made to work without a leader never wait for
// one.
bool waits_while_joining(const command::CommandSpec& spec, Consistency consistency) {
  const bool is_eventual_read =
      consistency == Consistency::kEventual && has_flag(spec, command::kFlagReadOnly);
  return !is_eventual_read && spec.name != "raft|takeover";
}

}  // namespace kvorum::server

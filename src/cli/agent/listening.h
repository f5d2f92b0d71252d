// Opens the agent's listeners as Consul does. Before the agent's loop runs.
#pragma once

#include <string_view>

#include "base/function_ref.h"
#include "cli/agent/files/agent_files.h"

namespace kvorum::cli::agent {

// Logs each address behind `title`.
Status listen_on(const AgentFiles::Listeners& listeners, const AgentFiles::UnixSockets& sockets,
                 std::string_view title, FunctionRef<Status(const net::Address&)> listen);
// Fails if the machine lacks their user or group.
Status check_owners(const AgentFiles::UnixSockets& sockets);

}  // namespace kvorum::cli::agent

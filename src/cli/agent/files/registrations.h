// Turns the services and checks in an agent's files into bodies of requests. No I/O; any thread.
#pragma once

#include <string>

#include "cli/agent/files/agent_files.h"
#include "cli/agent/files/syntax.h"

namespace kvorum::cli::agent {

// Adds what the settings services, service, checks and check of one file define, and warnings.
Status add_registrations(const std::string& file, const Json& settings, AgentFiles& files);

}  // namespace kvorum::cli::agent

// Registers the services and checks of the agent's files, and removes those that the files had
// before. Only this lets a check run a script. Used by the agent's loop.
#pragma once

#include "checks/settings.h"
#include "cli/agent/files/agent_files.h"
#include "cli/agent/registrations.h"

namespace kvorum::cli::agent {

// After an error, nothing has changed.
Status register_files(const AgentFiles& files, Registrations& registrations,
                      checks::Settings& settings);

// A token in the form of the header X-Consul-Token. An empty text is no token.
consul::Token token_in(std::string_view text);

}  // namespace kvorum::cli::agent

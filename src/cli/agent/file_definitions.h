// Registers the services and checks of the agent's files, and removes those that the files had
// before. Only this lets a check run a script. Where Consul would start, there is no error: a check
// that cannot run is critical, and a service that cannot be registered is left out. Only a
// reload that would leave out a registered service fails. Used by the agent's loop.
#pragma once

#include "checks/settings.h"
#include "cli/agent/files/agent_files.h"
#include "cli/agent/registrations.h"

namespace kvorum::cli::agent {

// Both add to the files' warnings. After an error, nothing else has changed.
Status register_files(AgentFiles& files, Registrations& registrations, checks::Settings& settings,
                      bool is_reload);
Status check_definitions(AgentFiles& files);

// What the files add to the node's record, besides its checks.
size_t identity_bytes(const AgentFiles& files);
// A token in the form of the header X-Consul-Token. An empty text is no token.
consul::Token token_in(std::string_view text);

}  // namespace kvorum::cli::agent

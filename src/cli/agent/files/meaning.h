// What the merged settings mean for the agent, and which of them it must refuse. Any thread.
#pragma once

#include <functional>

#include "cli/agent/files/address_template.h"
#include "cli/agent/files/agent_files.h"
#include "cli/agent/files/merged.h"

namespace kvorum::cli::agent {

// It is only called for templates.
using ListInterfaces = std::function<Result<Interfaces>()>;

// Fills all of `files` but the services and checks.
Status read_meaning(const Merged& merged, const ListInterfaces& interfaces, AgentFiles& files);

}  // namespace kvorum::cli::agent

// `kvorum agent`: Consul's API and DNS for the programs of a machine that is no member.
#pragma once

#include "cli/flags.h"

namespace kvorum::cli::agent {

// Returns the exit status.
int run_agent(const Arguments& arguments);

}  // namespace kvorum::cli::agent

// The form in which an agent publishes a record: each check is one that the agent reports. Its
// target, headers and script stay on the machine. No I/O; any thread.
#pragma once

#include <string>

#include "client/registry/record.h"
#include "frontend/consul/json.h"

namespace kvorum::cli::agent {

// The ids of the probes that have had no verdict since the agent began. Unless `is_patient`, only
// those that have passed so far.
consul::Json unproven_checks(const client::Record& record, bool is_patient);
// Sets Checks and States in the body of a heartbeat (frontend/consul/agents/protocol.h).
void describe_node(const client::Record& node, consul::Json& body);
// Sets Value and States in the body that publishes an instance, and returns its fingerprint.
uint64_t describe_instance(const client::Record& instance, const std::string& node_address,
                           consul::Json& body);

}  // namespace kvorum::cli::agent

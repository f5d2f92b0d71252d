// The form in which an agent publishes a record: each check is one that the agent reports. Its
// target, headers and script stay on the machine. No I/O; any thread.
#pragma once

#include <string>

#include "client/registry/record.h"
#include "frontend/consul/json.h"

namespace kvorum::cli::agent {

// Whether it is critical for another reason than a probe without a verdict since the agent began.
bool has_proven_failure(const client::Record& record);
// Sets Checks, States and Unproven in the body of a heartbeat (frontend/consul/agents/protocol.h).
void describe_node(const client::Record& node, consul::Json& body);
// Sets Value, States and Unproven in the body that publishes an instance. Returns its fingerprint.
uint64_t describe_instance(const client::Record& instance, const std::string& node_address,
                           consul::Json& body);

}  // namespace kvorum::cli::agent

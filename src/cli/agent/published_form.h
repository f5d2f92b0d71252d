// The form in which an agent publishes a record: each check is one that the agent reports. Its
// target, headers and script stay on the machine. No I/O; any thread.
#pragma once

#include <string>

#include "cli/agent/local_keys.h"
#include "frontend/consul/json.h"

namespace kvorum::cli::agent {

// What the cluster gets of the checks' outputs, by their ids. A missing one is empty.
using Outputs = client::ByName<std::string>;

// Whether it is critical for another reason than a check without a verdict since the agent began.
bool has_proven_failure(const client::Record& record);
// Whether its state follows from what the agent finds out, and not from a report.
bool is_run_by_agent(const client::RecordCheck& check);
// Sets Checks, States and Unproven in the body of a heartbeat (frontend/consul/agents/protocol.h).
void describe_node(const client::Record& node, const Outputs& outputs, consul::Json& body);
// Sets Value, States and Unproven in the body that publishes an instance. Returns its fingerprint.
// `tags`, unless they are null, replace the instance's own.
uint64_t describe_instance(const client::Record& instance, const Outputs& outputs,
                           const std::string& node_address, const consul::Json& tags,
                           consul::Json& body);

// Whether all checks of the node still fit into one key of the cluster after the plan. They leave
// room for `other_bytes`, and for the node's identity and maintenance.
bool fits_node(const consul::registry::Plan& plan, LocalKeys& keys, size_t other_bytes);

}  // namespace kvorum::cli::agent

// How an agent gets a node, and keeps it alive. A member and `kvorum agent` follow the same rules.
// No I/O; any thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "frontend/consul/registry/edit.h"

namespace kvorum::consul::agents {

inline constexpr std::chrono::milliseconds kHeartbeatPeriod{2000};
// A node fails this long after its last heartbeat.
inline constexpr std::chrono::milliseconds kHeartbeatTtl{10'000};

struct Claim {
  std::string name;
  std::string id;  // of the agent; it outlasts restarts and changes of the address
  std::string address;
  uint16_t server_port = 0;  // of a member
  bool insists = false;      // the operator has chosen the name
};

// A UUID that follows from the text.
std::string node_id_of(std::string_view text);
std::string machine_host_name();

bool is_alive(const client::RegistryNode& node);
// An agent never takes the node of another agent that is alive. Machines can have the same host
// name, so it only takes any other node of another address if it insists.
bool may_claim(const client::Registry& registry, const Claim& claim);
// The claim's name, or else one that resembles it. Nothing if all are taken.
std::optional<std::string> free_name_for(const client::Registry& registry, Claim claim);

// Writes the claim into a draft of its node, and keeps the other members and checks.
registry::Draft& draft_claim(registry::Edit& edit, const client::RegistryLayout& layout,
                             const Claim& claim);
// If the node has failed, its probes start over. So its heartbeat brings back no old result.
void restart_probes_if_failed(registry::Edit& edit, const client::Registry& registry,
                              std::string_view node);
// Finishes the edit. The plan also renews the node's kAgentCheck.
Result<registry::Plan> plan_heartbeat(registry::Edit& edit, const client::Registry& registry,
                                      std::string_view node);
client::Request renewal_of(const client::RegistryLayout& layout, std::string_view node);

}  // namespace kvorum::consul::agents

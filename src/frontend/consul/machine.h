// Machine: where a caller of the agent's routes runs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::consul {

// What a route does with its caller's machine.
enum class MachineUse : uint8_t {
  kNone,
  kLooks,
  kDependsOnAgent,  // the node of its agent, if it has one, must be alive
  kRegisters,       // its node must also have its final name
};

struct Machine {
  // New registrations go to this node.
  const std::string& node() const { return nodes.front(); }

  std::vector<std::string> nodes;  // the others have what it registered under earlier names
  std::string host;
  bool is_remote = false;  // so `localhost` in its checks means `host`
  bool has_agent = false;  // that runs its checks, and renews its node
};

}  // namespace kvorum::consul

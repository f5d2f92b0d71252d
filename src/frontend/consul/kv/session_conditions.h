// What a session needs of the registry: its node must exist, and none of its checks may be
// critical. No I/O; any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "frontend/consul/backend.h"
#include "frontend/consul/kv/session.h"
#include "frontend/consul/machine.h"
#include "frontend/consul/registry/model.h"

namespace kvorum::consul {

struct SessionCondition {
  auto operator<=>(const SessionCondition&) const = default;
  // The error is the body of a reply with status 500.
  Status test(const client::Registry& registry) const;

  std::string node;
  std::optional<std::string> check{};
  std::optional<std::string> service{};  // that must own the check; empty: the node
  bool on_common_node = false;
};

std::vector<SessionCondition> conditions_of(const Session& session);

// Chooses the node of a new session, and the owners of its checks.
void bind_session(Session& session, const client::Registry& registry, const Machine& machine,
                  const Rights& rights);

}  // namespace kvorum::consul

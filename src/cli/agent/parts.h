// Parts: what the agent's requests work with. Used by the agent's loop.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/agent/files/agent_files.h"
#include "cli/agent/permissions.h"
#include "cli/agent/publisher.h"

namespace kvorum::cli::agent {

// Among Registrations::waits(), for Publisher::on_progress.
inline constexpr std::string_view kPublisherTopic = "publisher";

struct Parts {
  std::string datacenter() const {
    const std::string& known = registrations.state().datacenter;
    return !known.empty() ? known : !files.datacenter.empty() ? files.datacenter : "dc1";
  }

  net::EventLoop& loop;
  const AgentFiles& files;
  const std::vector<std::string>& hosts;  // under which browsers may call
  Cluster& cluster;
  Registrations& registrations;
  Publisher& publisher;
  Permissions& permissions;
  std::function<Status()> reload;
  std::function<void()> leave;
  // The files demand that callers need a token, and the cluster has not confirmed that.
  std::function<bool()> is_unguarded;
};

}  // namespace kvorum::cli::agent

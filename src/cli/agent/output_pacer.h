// OutputPacer: decides what the cluster gets of the checks' outputs. A probe may have a new output
// each time, and publishing one is a write for the whole cluster. So that waits, unless the status
// changes too. No I/O; used by the agent's loop.
#pragma once

#include <string>
#include <vector>

#include "cli/agent/files/agent_files.h"
#include "cli/agent/published_form.h"

namespace kvorum::cli::agent {

class OutputPacer {
 public:
  // Call this after each change of the key. `record` is null if it is gone.
  void update(const std::string& key, const client::Record* record, Monotonic now);
  // As of the last update.
  Outputs outputs_of(const std::string& key) const;
  // The keys whose newer outputs have waited long enough.
  std::vector<std::string> due_keys(Monotonic now) const;

  AgentFiles::Outputs limits;

 private:
  struct Shown {
    client::Health health = client::Health::kPassing;
    std::string output;
    bool is_result = false;
    Monotonic at{0};
  };

  client::ByName<client::ByName<Shown>> shown_;  // by key, then by the check's id
  client::ByName<Monotonic> due_at_;
};

}  // namespace kvorum::cli::agent

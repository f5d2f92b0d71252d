// One measurement of watchers that lose their node and resume together on another node, while other
// keys change at a fixed rate. benchmarks/README.md defines "caught up" and "live".
#pragma once

#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>

#include "benchmarks/load/watch_load_run.h"

namespace kvorum::benchmarks {

struct ResumeOptions {
  std::string endpoint;   // of the node that takes the watchers
  size_t state_keys = 0;  // of the common prefix; 0: each watcher resumes its own key by id
  double away_seconds = 3;
  double limit_seconds = 30;  // of each step
};

// Prints `ready` when the caller must kill the watchers' node, and `begin` and `end` around the
// measured time. The result lacks the times that exceeded the limit.
nlohmann::json measure_resume(const WatchLoadOptions& load, const ResumeOptions& resume);

}  // namespace kvorum::benchmarks

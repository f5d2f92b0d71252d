// HealthCheck: runs a shell command at intervals, one run at a time, and never waits for it.
// Main thread only. The service counts as unhealthy until the first run has passed.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "cli/child.h"

namespace kvorum::cli {

struct HealthCheckOptions {
  std::string line;       // if empty, the service is always healthy
  Millis interval{1000};  // from the end of one run to the start of the next
  Millis timeout{5000};
};

class HealthCheck {
 public:
  explicit HealthCheck(HealthCheckOptions options) : options_(std::move(options)) {}

  // Call this at the latest when fd() is readable or due() has come.
  void advance();
  int fd() const { return running_ ? running_->fd() : -1; }
  Deadline due() const { return options_.line.empty() ? kNever : due_; }
  bool healthy() const { return options_.line.empty() || passed_; }

 private:
  // `failure` is empty if the run has passed.
  void end_run(const std::string& failure);

  const HealthCheckOptions options_;
  std::unique_ptr<Child> running_;
  Deadline due_{0};  // the timeout of this run, or the start of the next
  bool passed_ = false;
  std::string last_failure_;
};

}  // namespace kvorum::cli

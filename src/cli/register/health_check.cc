#include "cli/register/health_check.h"

#include "cli/subcommands.h"

namespace kvorum::cli {

void HealthCheck::advance() {
  if (running_) {
    if (const auto status = running_->wait(now())) {
      end_run(*status == 0 ? "" : fmt::format("exit status {}", *status));
    } else if (now() >= due_) {
      end_run("it took longer than --check-timeout");
    }
  } else if (now() >= due()) {
    auto child = Child::start({"/bin/sh", "-c", options_.line}, {.quiet = true});
    if (!child) return end_run(child.error().message);
    running_ = std::move(*child);
    due_ = now() + options_.timeout;
  }
}

void HealthCheck::end_run(const std::string& failure) {
  running_.reset();
  due_ = now() + options_.interval;
  passed_ = failure.empty();
  if (!passed_ && failure != last_failure_) report("the check failed: " + failure);
  last_failure_ = failure;
}

}  // namespace kvorum::cli

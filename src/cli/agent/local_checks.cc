#include "cli/agent/local_checks.h"

#include <utility>

#include "base/logger.h"

namespace kvorum::cli::agent {

namespace {

constexpr std::chrono::milliseconds kCheckTick{50};

}  // namespace

LocalChecks::LocalChecks(net::EventLoop& loop, const checks::Settings& settings,
                         checks::HostNames& names, LocalKeys& keys,
                         std::function<void()> on_written)
    : loop_(loop),
      keys_(keys),
      on_written_(std::move(on_written)),
      schedule_(loop, settings, names,
                [this](std::string_view message) {
                  if (loop_.now() < silent_until_) return;
                  silent_until_ = loop_.now() + std::chrono::minutes(1);
                  log_warning("health checks: {}", message);
                }),
      subjects_(keys.registry(), clock_, &schedule_, {.has_local_keys = true}),
      timer_(loop, [this] { tick(); }) {
  subjects_.commit(true);
  timer_.every(kCheckTick);
}

void LocalChecks::tick() {
  schedule_.tick();
  subjects_.survey();
  for (const checks::Schedule::Finding& finding : schedule_.take_findings()) {
    if (!schedule_.settle(finding, true)) continue;
    subjects_.count(finding.id, {finding.health, finding.output});
  }
  if (keys_.expire(loop_.now())) on_written_();
  if (!subjects_.has_work()) return;
  for (const checks::Plan& plan : subjects_.take_plans(schedule_.last_stall())) {
    run(plan);
    subjects_.on_written(plan.subject, true);
  }
  on_written_();
}

// Nothing can have changed since the plan was made, so its conditions hold.
void LocalChecks::run(const checks::Plan& plan) {
  for (const checks::Step& step : plan.writes) {
    if (step.kind == checks::Step::Kind::kSet) {
      keys_.set(step.key, {step.value});
      continue;
    }
    if (step.key == plan.subject) {
      log_info("deregistered {}, because a check was critical for too long", step.key);
    }
    keys_.remove(step.key);
  }
}

}  // namespace kvorum::cli::agent

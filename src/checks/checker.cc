#include "checks/checker.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "base/compartment.h"
#include "base/logger.h"
#include "checks/registry.h"
#include "checks/schedule.h"

namespace kvorum::checks {

namespace {

constexpr std::chrono::milliseconds kLeaderTick{20};
constexpr std::chrono::milliseconds kFollowerTick{100};
constexpr std::chrono::milliseconds kDelayAfterError{500};
constexpr std::chrono::seconds kDelayAfterRefusal{5};
constexpr std::chrono::minutes kWarningPeriod{1};

std::vector<client::Mirror::Source> sources_of(const Settings& settings) {
  std::vector<client::Mirror::Source> sources;
  for (const std::string& prefix : settings.prefixes) {
    sources.push_back({prefix, client::kInstanceBytesMax, sources.empty()});
  }
  return sources;
}

}  // namespace

// All that the checker knows ends with the term. It works in rounds, one at a time: take the
// findings, hear from a majority, count the findings, write.
class Checker::Term {
 public:
  Term(Checker& checker, uint64_t number)
      : node_(checker.node_),
        number_(number),
        schedule_(checker.loop_, checker.settings_, checker.names_,
                  [this](std::string_view message) { warn(message); }),
        registry_(checker.settings_.prefixes, clock_,
                  checker.settings_.networks.empty() ? nullptr : &schedule_,
                  fmt::format("term {} since {}", number, clock_.wall_ms())),
        link_(checker.loop_, node_.access),
        mirror_(checker.loop_, node_.access, sources_of(checker.settings_), registry_,
                [this](const client::Error& error) { report("read", error); }) {}

  bool lasts() const { return node_.leads_term() == number_; }

  void tick() {
    schedule_.tick();
    if (in_round_ || !mirror_.is_ready() || clock_.monotonic() < rests_until_) return;
    findings_ = schedule_.take_findings();
    // Without work, the copy has all own writes, so good news can be counted at once.
    const auto failures =
        std::ranges::count(findings_, client::Health::kCritical, &Schedule::Finding::health);
    if (failures == 0 && !registry_.has_work()) count(true);
    if (findings_.empty() && !registry_.has_work()) return;
    in_round_ = true;
    mirror_.catch_up(client::Freshness::kLinearizable,
                     [this](const auto& heard) { on_caught_up(heard && lasts()); });
  }

 private:
  void count(bool confirmed) {
    for (const Schedule::Finding& finding : findings_) {
      if (!schedule_.settle(finding, confirmed)) continue;
      registry_.count(finding.id, {finding.health, finding.output});
    }
    findings_.clear();
  }

  void on_caught_up(bool confirmed) {
    count(confirmed);
    in_round_ = false;
    if (confirmed) write();
  }

  void write() {
    plans_ = registry_.take_plans(schedule_.last_stall());
    const Fence& fence = registry_.fence();
    if (plans_.empty() && fence.seen == fence.wanted) return;
    in_round_ = true;
    link_.eval(script_, {}, plan_arguments(fence, mirror_.revision(), plans_),
               [this](const auto& outcome) { on_written(outcome); });
  }

  void on_written(const client::LoginLink::Outcome& outcome) {
    const bool ran = outcome && (*outcome)->elements.size() == plans_.size();
    for (size_t i = 0; i < plans_.size(); ++i) {
      const bool executed = ran && (*outcome)->elements[i].integer == 1;
      const std::string error = ran ? (*outcome)->elements[i].text : "";
      if (!error.empty()) report("write", client::classify(error));
      registry_.on_written(plans_[i].subject, executed,
                           error.empty() ? Monotonic(0) : kDelayAfterRefusal);
    }
    in_round_ = false;
    if (outcome) return;
    rests_until_ = clock_.monotonic() + kDelayAfterError;
    report("write", outcome.error());
  }

  void report(std::string_view action, const client::Error& error) {
    if (error.is_temporary() || error.kind == client::ErrorKind::kNodeFailed) return;
    warn(fmt::format("services.user cannot {} the registry: {}", action, error.message));
  }

  void warn(std::string_view message) {
    const Monotonic now = clock_.monotonic();
    std::erase_if(warned_at_, [&](const auto& each) { return now - each.second > kWarningPeriod; });
    // What follows the colon may differ for each instance.
    if (warned_at_.emplace(message.substr(0, message.find(':')), now).second) {
      log_warning("health checks: {}", message);
    }
  }

  const Node& node_;
  const uint64_t number_;
  const client::Script script_{plan_script()};
  SystemClock clock_;
  Schedule schedule_;
  Registry registry_;
  client::LoginLink link_;
  client::Mirror mirror_;
  bool in_round_ = false;
  std::vector<Schedule::Finding> findings_;
  std::vector<Plan> plans_;
  Monotonic rests_until_{0};
  std::map<std::string, Monotonic> warned_at_;
};

Checker::Checker(Settings settings, Node node)
    : settings_(std::move(settings)),
      node_(std::move(node)),
      names_(loop_),
      timer_(loop_, [this] { tick(); }) {}

Checker::~Checker() {
  stop();
}

void Checker::start() {
  timer_.once(kLeaderTick);
  thread_ = start_thread([this] {
    loop_.run();
    term_.reset();
  });
  pthread_setname_np(thread_.native_handle(), "checks");
}

void Checker::stop() {
  if (!thread_.joinable()) return;
  loop_.stop();
  thread_.join();
}

void Checker::tick() {
  if (term_ && !term_->lasts()) term_.reset();
  if (const uint64_t number = node_.leads_term(); !term_ && number != 0) {
    term_ = std::make_unique<Term>(*this, number);
  }
  if (term_) term_->tick();
  timer_.once(term_ ? kLeaderTick : kFollowerTick);
}

}  // namespace kvorum::checks

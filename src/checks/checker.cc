#include "checks/checker.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "checks/schedule.h"
#include "checks/subjects.h"

namespace kvorum::checks {

namespace {

constexpr std::chrono::milliseconds kBusyTick{20};
constexpr std::chrono::milliseconds kIdleTick{100};
constexpr std::chrono::milliseconds kDelayAfterError{500};
constexpr std::chrono::seconds kDelayAfterRefusal{5};
constexpr std::chrono::minutes kWarningPeriod{1};

}  // namespace

// One duty, for as long as it lasts; all that the checker knows ends with it. It works in rounds,
// one at a time: take the findings, hear from a majority, count the findings, write.
class Checker::Shift final : private client::LiveRegistry::Consumer {
 public:
  Shift(Checker& checker, Duty duty, std::function<bool()> condition)
      : lasts(std::move(condition)),
        live_(checker.registry_),
        schedule_(checker.loop_, checker.settings_, checker.names_,
                  [this](std::string_view message) { warn(message); }),
        subjects_(live_.registry(), clock_,
                  checker.settings_.networks.empty() ? nullptr : &schedule_, std::move(duty)),
        link_(checker.loop_, checker.node_.access) {
    live_.add(*this);
    if (live_.mirror().is_loaded()) subjects_.commit(true);
  }
  ~Shift() override { live_.remove(*this); }

  const std::function<bool()> lasts;

  void tick() {
    schedule_.tick();
    if (in_round_ || !live_.mirror().is_ready() || clock_.monotonic() < rests_until_) return;
    subjects_.survey();
    findings_ = schedule_.take_findings();
    // Without work, the copy has all own writes, so good news can be counted at once.
    const auto failures =
        std::ranges::count(findings_, client::Health::kCritical, &Schedule::Finding::health);
    if (failures == 0 && !subjects_.has_work()) count(true);
    if (findings_.empty() && !subjects_.has_work()) return;
    in_round_ = true;
    live_.mirror().catch_up(client::Freshness::kLinearizable,
                            [this, alive = std::weak_ptr(alive_)](const auto& heard) {
                              if (!alive.expired()) on_caught_up(heard && lasts());
                            });
  }

 private:
  void clear() override { subjects_.clear(); }
  void apply(const client::Change& change) override { subjects_.apply(change); }
  void commit(bool loaded) override { subjects_.commit(loaded); }
  void cannot_load(const client::Error& why) override { report("read", why); }

  void count(bool confirmed) {
    for (const Schedule::Finding& finding : findings_) {
      if (!schedule_.settle(finding, confirmed)) continue;
      subjects_.count(finding.id, {finding.health, finding.output});
    }
    findings_.clear();
  }

  void on_caught_up(bool confirmed) {
    count(confirmed);
    in_round_ = false;
    if (confirmed) return write();
    // Instances could not report to this member either.
    cut_off_at_ = clock_.monotonic();
  }

  void write() {
    plans_ = subjects_.take_plans(std::max(schedule_.last_stall(), cut_off_at_));
    const Fence& fence = subjects_.fence();
    if (plans_.empty() && fence.seen == fence.wanted) return;
    in_round_ = true;
    link_.eval(script_, {}, plan_arguments(fence, live_.mirror().revision(), plans_),
               [this](const auto& outcome) { on_written(outcome); });
  }

  void on_written(const client::LoginLink::Outcome& outcome) {
    const bool ran = outcome && (*outcome)->elements.size() == plans_.size();
    for (size_t i = 0; i < plans_.size(); ++i) {
      const bool executed = ran && (*outcome)->elements[i].integer == 1;
      const std::string error = ran ? (*outcome)->elements[i].text : "";
      if (!error.empty()) report("write", client::classify(error));
      subjects_.on_written(plans_[i].subject, executed,
                           error.empty() ? Monotonic(0) : kDelayAfterRefusal);
    }
    in_round_ = false;
    if (outcome) return;
    rests_until_ = clock_.monotonic() + kDelayAfterError;
    report("write", outcome.error());
  }

  void report(std::string_view action, const client::Error& error) {
    if (error.is_temporary() || error.kind == client::ErrorKind::kNodeFailed) return;
    const bool is_denied = error.lacks_access() ||
                           error.kind == client::ErrorKind::kWrongPassword ||
                           error.message.find("ACL failure in script") != std::string::npos;
    warn(fmt::format("{} cannot {} the registry: {}", is_denied ? "services.user" : "this member",
                     action, error.message));
  }

  void warn(std::string_view message) {
    const Monotonic now = clock_.monotonic();
    std::erase_if(warned_at_, [&](const auto& each) { return now - each.second > kWarningPeriod; });
    // What follows the colon may differ for each instance.
    if (warned_at_.emplace(message.substr(0, message.find(':')), now).second) {
      log_warning("health checks: {}", message);
    }
  }

  client::LiveRegistry& live_;
  // The mirror may outlive the shift.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  const client::Script script_{plan_script()};
  SystemClock clock_;
  Schedule schedule_;
  Subjects subjects_;
  client::LoginLink link_;
  bool in_round_ = false;
  std::vector<Schedule::Finding> findings_;
  std::vector<Plan> plans_;
  Monotonic rests_until_{0};
  Monotonic cut_off_at_{0};
  std::map<std::string, Monotonic> warned_at_;
};

Checker::Checker(net::EventLoop& loop, client::LiveRegistry& registry, Settings settings, Node node)
    : loop_(loop),
      registry_(registry),
      settings_(std::move(settings)),
      node_(std::move(node)),
      names_(loop),
      timer_(loop, [this] { tick(); }) {
  timer_.once(kBusyTick);
}

Checker::~Checker() = default;

void Checker::tick() {
  for (std::unique_ptr<Shift>* shift : {&as_leader_, &as_agent_}) {
    if (*shift && !(*shift)->lasts()) shift->reset();
  }
  // A shift must not begin in the middle of a transaction.
  const bool may_begin = !registry_.is_changing();
  if (const uint64_t term = node_.leads_term(); may_begin && !as_leader_ && term != 0) {
    const std::string token = fmt::format("term {} since {}", term, SystemClock().wall_ms());
    as_leader_ = std::make_unique<Shift>(*this, Duty{std::nullopt, token, !has_seen_leader_},
                                         [this, term] { return node_.leads_term() == term; });
  }
  if (const std::string name = node_.agent_of(); may_begin && !as_agent_ && !name.empty()) {
    as_agent_ = std::make_unique<Shift>(*this, Duty{name, "", true},
                                        [this, name] { return node_.agent_of() == name; });
  }
  has_seen_leader_ |= as_leader_ != nullptr || node_.follows();
  if (as_leader_) as_leader_->tick();
  if (as_agent_) as_agent_->tick();
  timer_.once(as_leader_ || as_agent_ ? kBusyTick : kIdleTick);
}

}  // namespace kvorum::checks

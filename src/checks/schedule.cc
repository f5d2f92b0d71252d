#include "checks/schedule.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <utility>

namespace kvorum::checks {

namespace {

constexpr uint64_t kIntervalMsMin = 100;
constexpr size_t kStartsPerTickMax = 128;
constexpr std::chrono::seconds kSlowProbe{1};
constexpr std::chrono::milliseconds kStall{100};
constexpr std::chrono::milliseconds kPromptConfirmation{100};
constexpr std::chrono::milliseconds kRepeatDelay{100};
constexpr Monotonic kTroubleDelay = std::chrono::seconds(1);

}  // namespace

Schedule::Schedule(net::EventLoop& loop, const Settings& settings, HostNames& names, Warn warn)
    : running_max_(std::max<size_t>(settings.probes_max / 2, 1)),
      warn_(std::move(warn)),
      counters_(settings.counters),
      now_(clock_.monotonic()),
      prober_(loop, settings, names, std::bind_front(&Schedule::on_done, this)) {}

Schedule::~Schedule() {
  if (counters_ == nullptr) return;
  counters_->scheduled = 0;
  counters_->running = 0;
  counters_->delay_ms = 0;
}

uint64_t Schedule::add(const client::Check& check, const client::Endpoint& endpoint, bool at_once) {
  const uint64_t id = ++last_id_;
  const std::chrono::milliseconds interval(std::max(check.interval_ms, kIntervalMsMin));
  Job& job = jobs_.emplace(id, Job{Target::of(check, endpoint), interval}).first->second;
  at_once ? move(id, job, &waiting_[job.lane], now_) : wait_for_turn(id, job);
  return id;
}

void Schedule::remove(uint64_t id) {
  prober_.cancel(id);
  move(id, jobs_.at(id), nullptr, now_);
  jobs_.erase(id);
}

void Schedule::move(uint64_t id, Job& job, Queue* queue, Monotonic time) {
  if (job.queue != nullptr) job.queue->erase({job.time, id});
  job.queue = queue;
  job.time = time;
  if (queue != nullptr) queue->emplace(time, id);
}

// Multiples of the golden ratio spread any run of ids evenly over the interval.
void Schedule::wait_for_turn(uint64_t id, Job& job) {
  const double fraction = std::fmod(static_cast<double>(id) * std::numbers::phi, 1.0);
  const auto phase = std::chrono::duration_cast<Monotonic>(job.interval * fraction);
  move(id, job, &waiting_[job.lane], now_ + job.interval - (now_ + phase) % job.interval);
}

Monotonic Schedule::observe_time() {
  const Monotonic before = std::exchange(now_, clock_.monotonic());
  if (now_ - before > kStall) stalled_ += now_ - before;
  if (now_ - before > kSlowProbe) last_stall_ = now_;
  return now_;
}

Monotonic Schedule::last_stall() {
  observe_time();
  return last_stall_;
}

void Schedule::tick() {
  observe_time();
  demote_slow_probes();
  for (size_t started = 0; started < kStartsPerTickMax;) {
    const size_t before = started;
    for (const Lane lane : {kQuick, kUntried, kSlow}) {
      if (start_next(lane)) ++started;
    }
    if (started == before) break;
  }
  publish_gauges();
}

void Schedule::publish_gauges() {
  if (counters_ == nullptr) return;
  Monotonic earliest = now_;
  for (const Queue& queue : waiting_) {
    if (!queue.empty()) earliest = std::min(earliest, queue.begin()->first);
  }
  counters_->scheduled = jobs_.size();
  counters_->running = running_quick_.size() + running_slow_.size();
  counters_->delay_ms = static_cast<uint64_t>((now_ - earliest) / std::chrono::milliseconds(1));
}

void Schedule::count(std::optional<client::Health> health, Monotonic took) {
  if (counters_ == nullptr) return;
  const std::array by_health{&counters_->passing, &counters_->warning, &counters_->critical};
  ++(health ? *by_health[static_cast<size_t>(*health)] : counters_->without_result);
  counters_->duration_us += static_cast<uint64_t>(took / std::chrono::microseconds(1));
}

bool Schedule::is_due(Lane lane) const {
  return !waiting_[lane].empty() && waiting_[lane].begin()->first <= now_;
}

bool Schedule::start_next(Lane lane) {
  Queue& running = lane == kSlow ? running_slow_ : running_quick_;
  // A flood of new checks leaves room for those that are known to be quick.
  const size_t reserved = lane == kUntried ? running_max_ / 4 : 0;
  if (!is_due(lane) || running.size() + reserved >= running_max_) return false;
  const uint64_t id = waiting_[lane].begin()->second;
  Job& job = jobs_.at(id);
  move(id, job, &running, now_);
  job.stalled_before = stalled_;
  if (job.target) {
    prober_.start(id, *job.target);
  } else {
    on_done(id, client::Health::kCritical, job.target.error().message);
  }
  return true;
}

void Schedule::demote_slow_probes() {
  while (running_quick_.size() > running_max_ / 2) {
    const auto [started, id] = *running_quick_.begin();
    if (now_ - started < kSlowProbe) return;
    Job& job = jobs_.at(id);
    job.lane = kSlow;
    const bool goes_on = running_slow_.size() < running_max_ && !is_due(kSlow);
    if (!goes_on) prober_.cancel(id);
    move(id, job, goes_on ? &running_slow_ : &waiting_[kSlow], started);
  }
}

void Schedule::on_done(uint64_t id, std::optional<client::Health> health, std::string output) {
  Job& job = jobs_.at(id);
  const Monotonic took = observe_time() - job.time;
  const Monotonic stalled = stalled_ - job.stalled_before;
  if (!health) {
    count(std::nullopt, took);
    warn_(fmt::format("some cannot run, and keep their state: {}", output));
    return move(id, job, &waiting_[job.lane], now_ + std::min(job.interval, kTroubleDelay));
  }
  const Monotonic timeout = job.target ? job.target->timeout : kSlowProbe;
  const bool failed = *health == client::Health::kCritical;
  const bool is_void = failed && stalled > timeout / 4;
  count(is_void ? std::nullopt : health, took);
  if (is_void) return move(id, job, &waiting_[job.lane], now_);
  const bool hung = failed && took > timeout / 2;
  job.lane = hung || took - stalled >= kSlowProbe ? kSlow : kQuick;
  move(id, job, nullptr, now_);
  findings_.push_back({id, *health, std::move(output), now_});
}

bool Schedule::settle(const Finding& finding, bool confirmed) {
  const auto found = jobs_.find(finding.id);
  if (found == jobs_.end()) return false;
  Job& job = found->second;
  // A late confirmation may mean that this node was cut off, too briefly to lose its term. The
  // second opinion counts anyway, because a cluster may always be so slow.
  const bool is_late = observe_time() - finding.at > kPromptConfirmation;
  job.was_doubted =
      confirmed && finding.health == client::Health::kCritical && is_late && !job.was_doubted;
  if (!confirmed || job.was_doubted) {
    move(finding.id, job, &waiting_[job.lane], now_ + kRepeatDelay);
    return false;
  }
  wait_for_turn(finding.id, job);
  return true;
}

}  // namespace kvorum::checks

#include "checks/subjects.h"

#include <algorithm>
#include <utility>

namespace kvorum::checks {

using client::Change;
using client::Record;

namespace {

// Other writes wait for the script, so it stays within a few milliseconds.
constexpr size_t kPlansBytesMax = 128 << 10;
constexpr std::chrono::milliseconds kConflictDelay{100};
constexpr size_t kSurveyedAtOnce = 2000;

}  // namespace

Subjects::Subjects(client::Registry& registry, const Clock& clock, Probes* probes, Duty duty)
    : registry_(registry), clock_(clock), probes_(probes), duty_(std::move(duty)) {
  fence_.key = registry.layout().prefix + std::string(kFencePath);
  if (!is_fenced()) fence_.seen = fence_.wanted = Fence::kUnused;
  registry_.observe(*this);
}

void Subjects::clear() {
  for (const auto& [id, probe] : scheduled_) probes_->remove(id);
  scheduled_.clear();
  due_.clear();
  touched_.clear();
  subjects_.clear();
  if (is_fenced()) fence_.seen.clear();
  is_loaded_ = false;
}

bool Subjects::judges(const Record& record) const {
  return duty_.agent_of ? record.is_of_agent && record.node == *duty_.agent_of
                        : !record.is_of_agent;
}

// Healthy instances cause no writes, whatever their pages say.
Monotonic Subjects::output_period(client::Health health) const {
  if (duty_.has_local_keys) return Monotonic(0);
  return health == client::Health::kPassing ? kNever : kFailingOutputPeriod;
}

bool Subjects::has_judged_checks(const Record& record) const {
  return judges(record) && std::ranges::any_of(record.checks, [this](const auto& check) {
           return check.is_probe ? probes_ != nullptr : check.deregisters;
         });
}

std::optional<Subject::Name> Subjects::name_of(std::string_view key) const {
  for (const std::string& prefix : registry_.prefixes()) {
    if (key.starts_with(prefix)) return Subject::Name{prefix, key.substr(prefix.size())};
  }
  return std::nullopt;
}

// `records` are those at the place before the change.
Subject& Subjects::touch(const std::string& place, const std::vector<const Record*>& records) {
  auto entry = subjects_.find(place);
  if (entry == subjects_.end()) {
    Context& context = *this;
    entry = subjects_.emplace(place, Tracked{Subject(context)}).first;
    restoring_ = true;
    const std::string folder = name_of(place)->key_of("");
    for (const std::string_view leaf : registry_.leaves_in(folder)) {
      const client::StoredState& state = registry_.states().at(folder + std::string(leaf));
      entry->second.subject.change_state(leaf,
                                         {Change::Kind::kSet, state.revision, {}, state.value});
    }
    for (const Record* record : records) entry->second.subject.add(*record, record->created);
    restoring_ = false;
  }
  touched_.insert(&*entry);
  return entry->second.subject;
}

// Following the registry

void Subjects::apply(const Change& change) {
  const auto& [key, element] = change.item;
  if (element) return;
  if (is_fenced() && key == fence_.key) {
    fence_.seen = change.kind == Change::Kind::kSet ? change.value : "";
    return;
  }
  const std::optional<Subject::Name> name = is_loaded_ ? name_of(key) : std::nullopt;
  const auto state = name ? client::HealthPath::parse(name->path) : std::nullopt;
  if (!state) return;
  const std::string place = fmt::format("{}{}", name->prefix, state->subject);
  const std::vector<const Record*> records = registry_.at(place);
  if (concerns(place, records)) touch(place, records).change_state(state->leaf, change);
}

void Subjects::added(const Record& record) {
  if (!is_loaded_) return;
  if (has_judged_checks(record)) ++judged_;
  std::vector<const Record*> records = registry_.at(record.place);
  if (!concerns(record.place, records)) return;
  std::erase(records, &record);
  touch(record.place, records).add(record, record.modified);
}

void Subjects::removed(const Record& record) {
  if (!is_loaded_) return;
  if (has_judged_checks(record)) --judged_;
  std::vector<const Record*> records = registry_.at(record.place);
  records.push_back(&record);
  if (!concerns(record.place, records)) return;
  touch(record.place, records).remove(record, registry_.revision());
}

bool Subjects::concerns(const std::string& place, const std::vector<const Record*>& records) const {
  return keeps_tidy() || subjects_.contains(place) ||
         std::ranges::any_of(records, [this](const Record* each) { return judges(*each); });
}

void Subjects::commit(bool loaded) {
  if (loaded) {
    is_loaded_ = true;
    judged_ = 0;
    registry_.visit_from("", [this](const Record& record) {
      if (has_judged_checks(record)) ++judged_;
      return true;
    });
    next_place_.emplace();
    if (keeps_tidy()) next_state_.emplace();
    const client::StoredState* fence = registry_.state_at(fence_.key);
    if (is_fenced() && fence != nullptr) fence_.seen = fence->value;
    return survey();
  }
  settle_touched();
}

void Subjects::survey() {
  if (next_place_) survey_records();
  if (next_state_) survey_states();
  settle_touched();
}

void Subjects::survey_records() {
  size_t left = kSurveyedAtOnce;
  std::string last;
  registry_.visit_from(*std::exchange(next_place_, std::nullopt), [&](const Record& record) {
    if (left == 0 && record.place != last) {
      next_place_ = record.place;
      return false;
    }
    if (left > 0 && --left == 0) last = record.place;
    const bool is_watched = record.own_health == client::Health::kCritical ||
                            std::ranges::any_of(record.checks, &client::RecordCheck::is_probe);
    if (is_watched && has_judged_checks(record)) touch(record.place, registry_.at(record.place));
    return true;
  });
}

// Finds the states that no record accounts for.
void Subjects::survey_states() {
  const auto& states = registry_.states();
  auto each = states.lower_bound(*std::exchange(next_state_, std::nullopt));
  for (size_t left = kSurveyedAtOnce; left > 0 && each != states.end(); --left, ++each) {
    const Subject::Name name = *name_of(each->first);
    const std::optional<client::HealthPath> state = client::HealthPath::parse(name.path);
    if (!state) continue;
    const std::string place = fmt::format("{}{}", name.prefix, state->subject);
    const std::vector<const Record*> records = registry_.at(place);
    const auto accounts_for_it = [leaf = state->leaf](const Record* record) {
      return leaf.starts_with('_') ||
             std::ranges::count(record->checks, leaf, &client::RecordCheck::leaf) > 0;
    };
    if (std::ranges::none_of(records, accounts_for_it)) touch(place, records);
  }
  if (each != states.end()) next_state_ = each->first;
}

void Subjects::settle_touched() {
  for (Entry* entry : std::exchange(touched_, {})) {
    Tracked& tracked = entry->second;
    if (probes_ != nullptr) {
      tracked.subject.for_each_unscheduled([&](Probe& probe, bool at_once) {
        probe.id = probes_->add(probe.check, probe.endpoint, at_once);
        scheduled_[probe.id] = {entry, &probe};
      });
    }
    requeue(*entry);
    const bool has_probes = probes_ != nullptr && tracked.subject.has_probes();
    if (tracked.due == kNever && !has_probes) subjects_.erase(subjects_.find(entry->first));
  }
  if (is_fenced()) fence_.wanted = judged_ > 0 ? duty_.fence_token : "";
}

// Writing

void Subjects::unschedule(Probe& probe) {
  if (scheduled_.erase(probe.id) > 0) probes_->remove(probe.id);
  probe.id = 0;
}

void Subjects::requeue(Entry& entry, Monotonic earliest) {
  Tracked& tracked = entry.second;
  const Monotonic now = clock_.monotonic();
  const Monotonic due =
      std::max(earliest, tracked.subject.due_at(*name_of(entry.first), last_stall_));
  // A subject that is already waiting keeps its place, and the others line up behind it.
  if (due <= now && tracked.due <= now) return;
  due_.erase({tracked.due, &entry});
  tracked.due = std::max(due, now);
  if (due != kNever) due_.emplace(tracked.due, &entry);
}

void Subjects::count(uint64_t id, const client::CheckState& result) {
  const auto [entry, probe] = scheduled_.at(id);
  entry->second.subject.count(*probe, result);
  requeue(*entry);
}

bool Subjects::has_work() const {
  return fence_.seen != fence_.wanted ||
         (!due_.empty() && due_.begin()->first <= clock_.monotonic());
}

std::vector<Plan> Subjects::take_plans(Monotonic last_stall) {
  last_stall_ = last_stall;
  const Monotonic now = clock_.monotonic();
  std::vector<Plan> plans;
  for (size_t bytes = 0; bytes < kPlansBytesMax && !due_.empty() && due_.begin()->first <= now;) {
    Entry& entry = *due_.begin()->second;
    Plan plan = entry.second.subject.plan(*name_of(entry.first), last_stall);
    bytes += plan.bytes();
    requeue(entry, plan.writes.empty() ? now + kConflictDelay : kNever);
    if (!plan.writes.empty()) plans.push_back(std::move(plan));
  }
  return plans;
}

void Subjects::on_written(const std::string& subject, bool executed, Monotonic extra_delay) {
  const auto found = subjects_.find(subject);
  if (found == subjects_.end()) return;
  if (!executed) found->second.subject.on_plan_failed();
  requeue(*found, executed ? Monotonic(0) : clock_.monotonic() + kConflictDelay + extra_delay);
}

}  // namespace kvorum::checks

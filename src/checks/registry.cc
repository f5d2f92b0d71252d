#include "checks/registry.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace kvorum::checks {

using client::Change;

namespace {

// Other writes wait for the script, so it stays within a few milliseconds.
constexpr size_t kPlansBytesMax = 128 << 10;
constexpr std::chrono::milliseconds kConflictDelay{100};

// Spares most values the JSON parser. A name may have any letter case, and escapes.
bool has_checks(const std::string& value) {
  const bool may =
      strcasestr(value.c_str(), "checks") != nullptr || value.find("\\u") != std::string::npos;
  return may && !client::InstanceDetails::of(value).checks.empty();
}

}  // namespace

Registry::Registry(std::vector<std::string> prefixes, const Clock& clock, Probes* probes,
                   std::string token)
    : prefixes_(std::move(prefixes)),
      clock_(clock),
      probes_(probes),
      token_(std::move(token)),
      fence_{fmt::format("{}{}_checker", prefixes_.front(), client::kHealthFolder), {}, {}} {}

void Registry::clear() {
  for (const auto& [id, probe] : scheduled_) probes_->remove(id);
  scheduled_.clear();
  due_.clear();
  touched_.clear();
  subject_of_element_.clear();
  subjects_.clear();
  fence_.seen.clear();
  judged_ = 0;
  loading_ = true;
}

Subject::Name Registry::name_of(std::string_view key) const {
  const std::string& prefix = key.starts_with(prefixes_[0]) ? prefixes_[0] : prefixes_.back();
  return {prefix, key.substr(prefix.size())};
}

Subject& Registry::touch(const std::string& subject) {
  Context& context = *this;
  Entry& entry = *subjects_.try_emplace(subject, Tracked{Subject(context)}).first;
  touched_.insert(&entry);
  return entry.second.subject;
}

void Registry::apply(const Change& change) {
  const auto& [key, element] = change.item;
  const auto [prefix, path] = name_of(key);
  if (!path.starts_with(client::kHealthFolder)) {
    if (!client::InstanceName::of(path, element.value_or(""))) return;
    return element ? apply_to_element(change) : apply_to_key(change);
  }
  if (element) return;
  if (key == fence_.key) {
    fence_.seen = change.kind == Change::Kind::kSet ? change.value : "";
  } else if (const auto state = client::HealthPath::parse(path)) {
    touch(fmt::format("{}{}", prefix, state->subject)).change_state(state->leaf, change);
  }
}

void Registry::apply_to_key(const Change& change) {
  const std::string& key = change.item.first;
  auto element = subject_of_element_.lower_bound(change.item);
  while (element != subject_of_element_.end() && element->first.first == key) {
    touch(element->second)
        .change_instance({Change::Kind::kRemove, change.revision, element->first});
    element = subject_of_element_.erase(element);
  }
  if (subjects_.contains(key) || has_checks(change.value)) touch(key).change_instance(change);
}

void Registry::apply_to_element(const Change& change) {
  std::string name = *change.item.second;
  if (change.is_member) {
    const Result<client::Endpoint> endpoint = client::parse_endpoint(name);
    if (!endpoint) return;
    name = client::default_instance_name(*endpoint);
  }
  const std::string subject = client::subject_of(change.item.first, name);
  touch(subject).change_instance(change);
  if (change.kind == Change::Kind::kSet) {
    subject_of_element_[change.item] = subject;
  } else {
    subject_of_element_.erase(change.item);
  }
}

void Registry::commit(bool) {
  loading_ = false;
  for (Entry* entry : std::exchange(touched_, {})) {
    Tracked& tracked = entry->second;
    if (runs_probes()) {
      tracked.subject.for_each_unscheduled([&](Probe& probe, bool at_once) {
        probe.id = probes_->add(probe.check, probe.endpoint, at_once);
        scheduled_[probe.id] = {entry, &probe};
      });
    }
    if (tracked.is_judged) --judged_;
    tracked.is_judged = tracked.subject.is_judged();
    if (tracked.is_judged) ++judged_;
    requeue(*entry);
    if (tracked.subject.is_empty()) subjects_.erase(subjects_.find(entry->first));
  }
  fence_.wanted = judged_ > 0 ? token_ : "";
}

void Registry::unschedule(Probe& probe) {
  if (scheduled_.erase(probe.id) > 0) probes_->remove(probe.id);
  probe.id = 0;
}

void Registry::requeue(Entry& entry, Monotonic earliest) {
  Tracked& tracked = entry.second;
  const Monotonic now = clock_.monotonic();
  const Monotonic due =
      std::max(earliest, tracked.subject.due_at(name_of(entry.first), last_stall_));
  // A subject that is already waiting keeps its place, and the others line up behind it.
  if (due <= now && tracked.due <= now) return;
  due_.erase({tracked.due, &entry});
  tracked.due = std::max(due, now);
  if (due != kNever) due_.emplace(tracked.due, &entry);
}

void Registry::count(uint64_t id, const client::CheckState& result) {
  const auto [entry, probe] = scheduled_.at(id);
  entry->second.subject.count(*probe, result);
  requeue(*entry);
}

bool Registry::has_work() const {
  return fence_.seen != fence_.wanted ||
         (!due_.empty() && due_.begin()->first <= clock_.monotonic());
}

std::vector<Plan> Registry::take_plans(Monotonic last_stall) {
  last_stall_ = last_stall;
  const Monotonic now = clock_.monotonic();
  std::vector<Plan> plans;
  for (size_t bytes = 0; bytes < kPlansBytesMax && !due_.empty() && due_.begin()->first <= now;) {
    Entry& entry = *due_.begin()->second;
    Plan plan = entry.second.subject.plan(name_of(entry.first), last_stall);
    bytes += plan.bytes();
    requeue(entry, plan.writes.empty() ? now + kConflictDelay : kNever);
    if (!plan.writes.empty()) plans.push_back(std::move(plan));
  }
  return plans;
}

void Registry::on_written(const std::string& subject, bool executed, Monotonic extra_delay) {
  const auto found = subjects_.find(subject);
  if (found == subjects_.end()) return;
  if (!executed) found->second.subject.on_plan_failed();
  requeue(*found, executed ? Monotonic(0) : clock_.monotonic() + kConflictDelay + extra_delay);
}

}  // namespace kvorum::checks

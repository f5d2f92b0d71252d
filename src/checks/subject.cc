#include "checks/subject.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/sip_hash.h"

namespace kvorum::checks {

using client::Change;
using client::Check;
using client::CheckState;
using client::Health;
using client::Record;

namespace {

// How long these keys wait for an instance that is about to be registered.
constexpr std::chrono::seconds kStateLingers{5};
constexpr std::chrono::seconds kMaintenanceLingers{60};
// For instances to report again after this node has stood still.
constexpr Monotonic kRespiteAfterStall = std::chrono::seconds(30);
constexpr Monotonic kAtOnce{0};

// As in Consul, a warning counts towards `passes`.
std::optional<Health> verdict_of(Probe& probe, Health result, Health current) {
  const bool failed = result == Health::kCritical;
  probe.failures = failed ? probe.failures + 1 : 0;
  probe.passes = failed ? 0 : probe.passes + 1;
  const Check& check = probe.check;
  if (std::exchange(probe.doubts_state, false) && failed) return result;
  if (result == current || probe.passes >= check.passes || probe.failures >= check.failures) {
    return result;
  }
  const bool warns = check.failures_to_warn != 0 && probe.failures >= check.failures_to_warn;
  return warns ? std::optional(Health::kWarning) : std::nullopt;
}

}  // namespace

std::string Subject::Name::key_of(std::string_view leaf) const {
  return std::string(prefix) + client::HealthPath{path, leaf}.text();
}

// Following the keys

void Subject::add(const Record& record, uint64_t revision) {
  const auto same = std::ranges::find_if(holders_, [&](const Record* each) {
    return each->key == record.key && each->element() == record.element();
  });
  if (same == holders_.end()) {
    holders_.push_back(&record);
  } else {
    *same = &record;
  }
  define_checks(revision);
}

void Subject::remove(const Record& record, uint64_t revision) {
  if (std::erase(holders_, &record) == 0) return;
  define_checks(revision);
  if (!holders_.empty()) return;
  wanted_failure_.clear();
  for (auto& [id, leaf] : leaves_) {
    leaf.since = context_.clock().monotonic();
    leaf.state->was_offered = false;
    if (id == client::kLastFailureLeaf) leaf.state->is_stale = true;
  }
}

void Subject::define_checks(uint64_t revision) {
  std::set<const Leaf*> defined;
  for (size_t holder = 0; holder < holders_.size(); ++holder) {
    client::InstanceDetails details = client::InstanceDetails::of(holders_[holder]->value);
    for (Check& check : details.checks) {
      Leaf& leaf = leaves_[client::leaf_of(check)];
      if (defined.insert(&leaf).second) define(leaf, std::move(check), holder, revision);
    }
  }
  for (auto& [id, leaf] : leaves_) {
    if (leaf.check && !defined.contains(&leaf)) undefine(leaf, revision);
  }
  std::erase_if(leaves_, [](const auto& each) { return !each.second.check && !each.second.state; });
}

void Subject::define(Leaf& leaf, Check check, size_t holder, uint64_t revision) {
  // Another probe replaces the state at once, so until then the state stays, as in Consul.
  if (leaf.check && leaf.check->kind != check.kind && !check.is_probe()) undefine(leaf, revision);
  if (!leaf.is_critical()) leaf.since = context_.clock().monotonic();
  if (!leaf.check) leaf.check = Definition{check.kind, check.initial, holder, revision};
  Definition& own = *leaf.check;
  own.kind = check.kind;
  own.if_missing = CheckState::of(check, std::nullopt).health;
  own.holder = holder;
  const bool is_judged = context_.judges(*holders_[holder]);
  own.deregister_after = std::chrono::milliseconds(is_judged ? check.deregister_after_ms : 0);
  if (!is_judged && own.probe) context_.unschedule(*std::exchange(own.probe, nullptr));
  if (!is_judged || !check.is_probe()) return;
  const auto endpoint =
      client::parse_endpoint(holders_[holder]->value).value_or(client::Endpoint{});
  if (own.probe && own.probe->check == check && own.probe->endpoint == endpoint) return;
  if (own.probe) context_.unschedule(*own.probe);
  own.probe = std::make_unique<Probe>(Probe{std::move(check), endpoint, 0, !context_.is_loading()});
  own.probe->written_at = context_.clock().monotonic();
  own.probe->doubts_state = context_.is_loading() && context_.doubts_loaded_states();
  leaf.since = context_.clock().monotonic();
}

void Subject::undefine(Leaf& leaf, uint64_t revision) {
  if (Probe* probe = leaf.probe()) {
    context_.unschedule(*probe);
    if (leaf.state && leaf.state->revision < revision) leaf.state->is_stale = true;
  }
  leaf.check.reset();
  leaf.since = context_.clock().monotonic();
}

void Subject::change_state(std::string_view id, const Change& change) {
  const auto entry = leaves_.try_emplace(std::string(id)).first;
  Leaf& leaf = entry->second;
  const bool was_critical = leaf.is_critical();
  const bool had_state = leaf.has_state();
  const bool had_reason = was_critical && had_state && leaf.state->has_output;
  const bool exists = change.kind == Change::Kind::kSet;
  const CheckState stored =
      CheckState::of(Check{.kind = Check::Kind::kTtl},
                     exists ? std::optional<std::string_view>(change.value) : std::nullopt);
  const bool has_output = exists && !stored.output.empty() && !stored.awaits_verdict();
  leaf.state.reset();
  if (exists) {
    leaf.state = State{stored.health,
                       has_output,
                       stored.output == client::kAwaitsResult,
                       false,
                       false,
                       change.revision,
                       sip_hash({}, stored.output)};
  }
  if (!was_critical) leaf.since = context_.clock().monotonic();
  if (id == client::kLastFailureLeaf && change.value == wanted_failure_) wanted_failure_.clear();

  if (Probe* probe = leaf.probe()) {
    const bool is_own = !probe->wanted.empty() && change.value == probe->wanted;
    if (is_own) probe->is_new = false;
    probe->wanted.clear();
    // Somebody has reset the state, so the probe runs again at once.
    if (had_state && !has_output && !is_own) context_.unschedule(*probe);
  } else if (leaf.is_critical()) {
    const bool is_news = !was_critical || (has_output && !had_reason);
    const bool is_initial = context_.is_loading() || leaf.check->revision == change.revision;
    if (is_news && !is_initial && (exists || leaf.check->kind == Check::Kind::kTtl)) {
      note_failure(stored.output);
    }
  } else if (!leaf.check && !exists) {
    leaves_.erase(entry);
  }
}

void Subject::note_failure(std::string_view output) {
  if (!context_.keeps_tidy()) return;
  wanted_failure_ = fmt::format("{} {}", context_.clock().wall_ms(), output);
}

// Probes

void Subject::for_each_unscheduled(FunctionRef<void(Probe&, bool)> visit) {
  for (auto& [id, leaf] : leaves_) {
    Probe* probe = leaf.probe();
    if (probe == nullptr || probe->id != 0) continue;
    // The instance may have been replaced while no checker was watching.
    if (leaf.state && leaf.state->revision < leaf.check->revision) leaf.state->is_stale = true;
    const bool has_result = leaf.has_state() && leaf.state->has_output;
    // A result that has come together with its check was restored, as by a rollback.
    probe->doubts_state |=
        probe->is_new && has_result && leaf.state->revision == leaf.check->revision;
    visit(*probe, probe->is_new || probe->doubts_state || !has_result);
  }
}

void Subject::count(Probe& probe, const CheckState& result) {
  const Leaf& leaf = leaves_.at(client::leaf_of(probe.check));
  const std::optional<Health> verdict = verdict_of(probe, result.health, leaf.health());
  const bool is_first = probe.is_new || !leaf.has_state() || !leaf.state->has_output;
  probe.wanted.clear();
  if (!verdict && leaf.has_state() && leaf.state->awaits_result) {
    probe.wanted = CheckState{Health::kCritical, client::kAwaitsPasses}.text();
  }
  if (!verdict) return;
  const Monotonic now = context_.clock().monotonic();
  const bool is_change = *verdict != leaf.health() || is_first;
  if (!is_change &&
      (*verdict != result.health || sip_hash({}, result.output) == leaf.state->output_hash ||
       now - probe.written_at < context_.output_period(*verdict))) {
    return;
  }
  probe.wanted = CheckState{*verdict, result.output}.text();
  probe.written_at = now;
  if (*verdict == Health::kCritical && is_change) note_failure(result.output);
}

bool Subject::has_probes() const {
  return std::ranges::any_of(leaves_, [](const auto& each) { return each.second.probe(); });
}

// Writing

Monotonic Subject::removal_at(const Name& name, std::string_view id, const Leaf& leaf) const {
  if (!leaf.state) return kNever;
  if (leaf.state->is_stale) return kAtOnce;
  if (leaf.check || !context_.keeps_tidy()) return kNever;
  if (!id.starts_with('_')) return leaf.since + kStateLingers;
  if (!holders_.empty() || leaf.state->was_offered) return kNever;
  if (id != client::kMaintenanceLeaf) return leaf.since + kStateLingers;
  // A machine need not have a key.
  return name.path.starts_with(kNodesFolder) ? kNever : leaf.since + kMaintenanceLingers;
}

Monotonic Subject::deregistration_at(const Name& name, const Leaf& leaf,
                                     Monotonic last_stall) const {
  if (!leaf.is_critical() || name.path.starts_with(kNodesFolder)) return kNever;
  const Monotonic after = leaf.check->deregister_after;
  // A stored or initial state is not enough: this checker must have seen the probe fail.
  const bool is_unproven = leaf.probe() != nullptr && leaf.probe()->failures == 0;
  if (after == Monotonic(0) || is_unproven) return kNever;
  return std::max(leaf.since + after, last_stall + std::min(after, kRespiteAfterStall));
}

Monotonic Subject::due_at(const Name& name, Monotonic last_stall) const {
  Monotonic due = wanted_failure_.empty() ? kNever : kAtOnce;
  for (const auto& [id, leaf] : leaves_) {
    if (leaf.probe() != nullptr && !leaf.probe()->wanted.empty()) return kAtOnce;
    due = std::min({due, removal_at(name, id, leaf), deregistration_at(name, leaf, last_stall)});
  }
  return due;
}

Plan Subject::plan(const Name& name, Monotonic last_stall) {
  using enum Step::Kind;
  const Monotonic now = context_.clock().monotonic();
  Plan plan{fmt::format("{}{}", name.prefix, name.path)};
  const Record* doomed = nullptr;
  for (auto& [id, leaf] : leaves_) {
    const std::string key = name.key_of(id);
    if (leaf.probe() != nullptr && !leaf.probe()->wanted.empty()) {
      plan.writes.push_back({kSet, key, {}, leaf.probe()->wanted});
    } else if (removal_at(name, id, leaf) <= now) {
      // The registry lacks keys that are no instances, so only the store knows whether one exists.
      leaf.state->was_offered = id.starts_with('_') && !leaf.state->is_stale;
      plan.writes.push_back({leaf.state->was_offered ? kDeleteOrphan : kDelete, key, plan.subject});
    } else if (deregistration_at(name, leaf, last_stall) <= now) {
      doomed = holders_[leaf.check->holder];
    } else {
      continue;
    }
    plan.conditions.push_back({kIsUnchanged, key});
  }
  if (!wanted_failure_.empty()) {
    plan.writes.push_back({kSet, name.key_of(client::kLastFailureLeaf), {}, wanted_failure_});
  }
  if (doomed != nullptr) deregister(name, *doomed, plan);
  require_same_instance(name, plan);
  return plan;
}

void Subject::require_same_instance(const Name& name, Plan& plan) const {
  using enum Step::Kind;
  constexpr Step::Kind kOfHolder[] = {kHasValue, kHasField, kHasMember};
  for (const Record* holder : holders_) {
    const Step::Kind kind = kOfHolder[static_cast<size_t>(holder->holder)];
    plan.conditions.push_back({kind, std::string(holder->key), std::string(holder->element()),
                               kind == kHasMember ? "" : holder->value});
  }
  if (!holders_.empty()) return;
  plan.conditions.push_back({kIsUnchanged, plan.subject});
  const size_t slash = name.path.find('/');
  if (slash == std::string_view::npos) return;
  plan.conditions.push_back({kHasNoElement, plan.subject.substr(0, name.prefix.size() + slash),
                             std::string(name.path.substr(slash + 1))});
}

void Subject::deregister(const Name& name, const Record& holder, Plan& plan) const {
  using enum Step::Kind;
  constexpr Step::Kind kOfHolder[] = {kDelete, kDeleteField, kDeleteMember};
  plan.writes.push_back({kOfHolder[static_cast<size_t>(holder.holder)], std::string(holder.key),
                         std::string(holder.element())});
  if (holders_.size() > 1) return;
  for (const auto& [id, leaf] : leaves_) {
    if (id != client::kMaintenanceLeaf) plan.writes.push_back({kDelete, name.key_of(id)});
  }
}

void Subject::on_plan_failed() {
  for (auto& [id, leaf] : leaves_) {
    if (leaf.state) leaf.state->was_offered = false;
  }
}

}  // namespace kvorum::checks

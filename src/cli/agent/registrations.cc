#include "cli/agent/registrations.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/parse_number.h"
#include "cli/agent/published_form.h"

namespace kvorum::cli::agent {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds kSaveOfChange{500};
constexpr milliseconds kSavePauseMax{5000};

// Between two saves for reports that only renew a TTL. A crash shortens the TTL by what is unsaved.
milliseconds save_pause_for(const client::Request& command) {
  constexpr int kSavesPerTtl = 10;
  const auto ttl_ms = command.size() > 3 ? parse_number<uint32_t>(command.back()) : std::nullopt;
  if (!ttl_ms) return kSavePauseMax;
  return std::clamp(milliseconds(*ttl_ms / kSavesPerTtl), kSaveOfChange, kSavePauseMax);
}

}  // namespace

Registrations::Registrations(net::EventLoop& loop, const checks::Settings& settings,
                             StateFolder folder, SavedState state)
    : loop_(loop),
      settings_(settings),
      folder_(std::move(folder)),
      state_(std::move(state)),
      names_(loop),
      save_timer_(loop, [this] { on_save_due(); }),
      wake_timer_(loop, [this] {
        while (waits_.wake_next()) {
        }
      }) {
  client::ByName<LocalKeys::Entry> entries;
  const auto wall_ms = static_cast<int64_t>(clock_.wall_ms());
  for (auto& [key, saved] : std::exchange(state_.keys, {})) {
    const milliseconds left(static_cast<int64_t>(saved.deadline) - wall_ms);
    if (saved.deadline != 0 && left.count() <= 0) continue;
    entries[key] = {std::move(saved.value),
                    saved.deadline == 0 ? Monotonic::max() : clock_.monotonic() + left};
  }
  build(state_.node_name, entries);
  restart_probes();
}

// The results of the last run say nothing about the services now.
void Registrations::restart_probes() {
  std::vector<std::string> states;
  for (const client::Record* record : keys().registry().under(LocalKeys::kPrefix)) {
    for (const client::RecordCheck& check : record->checks) {
      if (is_run_by_agent(check)) states.push_back(record->key_of(check.leaf));
    }
  }
  for (const std::string& key : states)
    keys().set(key, {client::CheckState::started_over().text()});
  commit();
}

void Registrations::build(const std::string& node,
                          const client::ByName<LocalKeys::Entry>& entries) {
  model_.reset();
  model_ = std::make_unique<Model>(node, waits_);
  // The values come first, because a probe's state counts as stale if it is older than its check.
  for (const bool states : {false, true}) {
    for (const auto& [key, entry] : entries) {
      if ((record_key_of(key) != key) == states) keys().set(key, entry);
    }
  }
  model_->checks.emplace(loop_, settings_, names_, keys(), [this] { commit(); });
  keys().on_change = [this](const client::Change& change) {
    model_->checks->apply(change);
    changed_.insert(record_key_of(change.item.first));
    if (change.kind == client::Change::Kind::kRemove)
      note_unsaved(change.item.first, kSaveOfChange);
  };
}

void Registrations::rename(const std::string& node) {
  const std::string old_key = keys().node_key();
  const std::string new_key = keys().registry().layout().node_key(node);
  const auto moved = [&](const std::string& key) {
    if (record_key_of(key) != old_key) return std::string(key);
    if (key == old_key) return std::string(new_key);
    return client::state_key(new_key, LocalKeys::kPrefix.size(), key.substr(key.rfind('/') + 1));
  };
  client::ByName<LocalKeys::Entry> entries;
  for (const auto& [key, entry] : keys().entries()) entries[moved(key)] = entry;
  for (const auto& [key, token] : std::exchange(state_.tokens, {}))
    state_.tokens[moved(key)] = token;
  state_.node_name = node;
  build(node, entries);
  derive_states({old_key, new_key});
  save_soon();
}

void Registrations::run(const consul::registry::Plan& plan) {
  const auto since_saved = std::chrono::duration_cast<milliseconds>(loop_.now() - saved_at_);
  for (const auto* commands : {&plan.commands, &plan.restarts}) {
    for (const client::Request& command : *commands) {
      const auto before = keys().entries().find(command[1]);
      const bool renews = command.size() > 3 && before != keys().entries().end() &&
                          before->second.value == command[2];
      note_unsaved(command[1],
                   renews ? std::max(save_pause_for(command) - since_saved, milliseconds(0))
                          : kSaveOfChange);
    }
  }
  keys().run(plan, loop_.now());
  commit();
}

void Registrations::set_states(const std::vector<std::pair<std::string, std::string>>& states) {
  for (const auto& [key, state] : states) keys().set(key, {state});
  commit();
}

std::optional<consul::Token> Registrations::token_of(std::string_view key) const {
  const auto known = state_.tokens.find(key);
  if (known == state_.tokens.end()) return std::nullopt;
  return known->second.given ? known->second : default_token;
}

void Registrations::set_token(const std::string& key, std::optional<consul::Token> token) {
  if (token_of(key) == token) return;
  state_.tokens.erase(key);
  if (token) state_.tokens[key] = token == default_token ? consul::Token() : std::move(*token);
  note_unsaved(key, kSaveOfChange);
  changed_.insert(key);
  commit();
}

void Registrations::set_alias_token(const std::string& state_key, const consul::Token& token) {
  state_.tokens[state_key] = token == default_token ? consul::Token() : token;
  note_unsaved(state_key, {});
}

void Registrations::set_unconfirmed(const std::string& key, bool is_unconfirmed) {
  auto& all = state_.unconfirmed;
  if (is_unconfirmed ? all.insert(key).second : all.erase(key) > 0) note_unsaved(key, {});
}

void Registrations::forget(const std::string& key) {
  if (state_.tokens.erase(key) > 0) note_unsaved(key, {});
  set_unconfirmed(key, false);
}

bool Registrations::remove_unconfirmed(const std::string& key,
                                       const std::optional<consul::Token>& token) {
  const client::Record* record = keys().registry().string_at(key);
  if (record == nullptr || !state_.unconfirmed.contains(key) || token_of(key) == token) {
    return false;
  }
  consul::registry::Edit edit(keys().registry());
  edit.remove(*record);
  set_unconfirmed(key, false);
  run(edit.finish().value_or(consul::registry::Plan()));
  return true;
}

// A state that is derived may lead to another. The bound is for checks that follow each other.
void Registrations::commit() {
  constexpr int kRoundsMax = 16;
  model_->checks->commit();
  if (changed_.empty() || std::exchange(is_committing_, true)) return;
  std::set<std::string> all;
  for (int round = 0; !changed_.empty(); ++round) {
    std::set<std::string> keys = std::exchange(changed_, {});
    if (round < kRoundsMax) derive_states(keys);
    all.merge(keys);
  }
  is_committing_ = false;
  wake_timer_.once({});
  for (const std::string& key : all) on_change(key);
}

void Registrations::wake(std::string_view topic) {
  waits_.note_change(topic);
  wake_timer_.once({});
}

void Registrations::save_within(milliseconds delay) {
  if (loop_.now() + delay >= save_at_) return;
  save_at_ = loop_.now() + delay;
  save_timer_.once(delay);
}

void Registrations::note_unsaved(const std::string& key, milliseconds delay) {
  unsaved_.insert(key);
  save_within(delay);
}

void Registrations::save_soon() {
  must_save_all_ = true;
  save_within({});
}

void Registrations::when_saved(Saved done) {
  saving_.push_back(std::move(done));
  save_within({});
}

SavedState::Key Registrations::saved_form(const LocalKeys::Entry& entry) const {
  if (entry.deadline == Monotonic::max()) return {entry.value, 0};
  const auto left = std::max<int64_t>((entry.deadline - clock_.monotonic()) / milliseconds(1), 0);
  return {entry.value, clock_.wall_ms() + static_cast<UnixMillis>(left)};
}

Status Registrations::save() {
  for (const auto& [key, entry] : keys().entries()) state_.keys[key] = saved_form(entry);
  Status saved = folder_.save(state_);
  state_.keys.clear();
  unsaved_.clear();
  must_save_all_ = false;
  return saved;
}

// After a failure, the folder asks for the whole state.
Status Registrations::save_changes() {
  if (unsaved_.empty()) return ok();
  for (const std::string& key : unsaved_) {
    const auto entry = keys().entries().find(key);
    if (entry != keys().entries().end()) state_.keys[key] = saved_form(entry->second);
  }
  Status saved = folder_.append(state_, std::exchange(unsaved_, {}));
  state_.keys.clear();
  return saved;
}

void Registrations::on_save_due() {
  save_at_ = Monotonic::max();
  const Status saved = must_save_all_ || !folder_.may_append() ? save() : save_changes();
  saved_at_ = loop_.now();
  if (!saved) save_within(kSavePauseMax);
  if (!std::exchange(has_failed_to_save_, !saved) && !saved) {
    log_warning("a restart would lose registrations: {}", saved.error().message);
  }
  for (const Saved& done : std::exchange(saving_, {})) done(saved);
}

}  // namespace kvorum::cli::agent

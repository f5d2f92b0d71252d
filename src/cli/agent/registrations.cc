#include "cli/agent/registrations.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/parse_number.h"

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
      if (check.is_probe) states.push_back(record->key_of(check.leaf));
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
  };
}

void Registrations::rename(const std::string& node) {
  const std::string old_key = keys().node_key();
  const std::string new_key = keys().registry().layout().node_key(node);
  client::ByName<LocalKeys::Entry> entries;
  for (const auto& [key, entry] : keys().entries()) {
    std::string moved = key;
    if (key == old_key) {
      moved = new_key;
    } else if (record_key_of(key) == old_key) {
      moved = client::state_key(new_key, LocalKeys::kPrefix.size(), key.substr(key.rfind('/') + 1));
    }
    entries[moved] = entry;
  }
  state_.node_name = node;
  build(node, entries);
  save_soon();
}

void Registrations::run(const consul::registry::Plan& plan) {
  keys().run(plan, loop_.now());
  const auto since_saved = std::chrono::duration_cast<milliseconds>(loop_.now() - saved_at_);
  for (const auto* commands : {&plan.commands, &plan.restarts}) {
    for (const client::Request& command : *commands) {
      save_within(std::max(save_pause_for(command) - since_saved, milliseconds(0)));
    }
  }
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
  changed_.insert(key);
  commit();
}

bool Registrations::remove_unconfirmed(const std::string& key,
                                       const std::optional<consul::Token>& token) {
  const client::Record* record = keys().registry().string_at(key);
  if (record == nullptr || !state_.unconfirmed.contains(key) || token_of(key) == token) {
    return false;
  }
  consul::registry::Edit edit(keys().registry());
  edit.remove(*record);
  state_.unconfirmed.erase(key);
  run(edit.finish().value_or(consul::registry::Plan()));
  return true;
}

void Registrations::commit() {
  model_->checks->commit();
  if (changed_.empty()) return;
  save_within(kSaveOfChange);
  wake_timer_.once({});
  for (const std::string& key : std::exchange(changed_, {})) on_change(key);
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

void Registrations::save_soon(Saved done) {
  if (done) saving_.push_back(std::move(done));
  save_within({});
}

Status Registrations::save() {
  const Monotonic now = clock_.monotonic();
  const UnixMillis wall_ms = clock_.wall_ms();
  for (const auto& [key, entry] : keys().entries()) {
    const auto left = std::max<int64_t>((entry.deadline - now) / milliseconds(1), 0);
    state_.keys[key] = {entry.value, entry.deadline == Monotonic::max()
                                         ? 0
                                         : wall_ms + static_cast<UnixMillis>(left)};
  }
  Status saved = folder_.save(state_);
  state_.keys.clear();
  return saved;
}

void Registrations::on_save_due() {
  save_at_ = Monotonic::max();
  const Status saved = save();
  saved_at_ = loop_.now();
  if (!saved) save_within(kSavePauseMax);
  if (!std::exchange(has_failed_to_save_, !saved) && !saved) {
    log_warning("a restart would lose registrations: {}", saved.error().message);
  }
  for (const Saved& done : std::exchange(saving_, {})) done(saved);
}

}  // namespace kvorum::cli::agent

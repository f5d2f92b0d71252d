// Registrations: what is registered on this machine. The agent's copy is the true one: it is kept
// in the agent's folder, and the cluster's is made to match it. Used by the agent's loop.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cli/agent/local_checks.h"
#include "cli/agent/saved_state.h"
#include "frontend/consul/registry/topics.h"

namespace kvorum::cli::agent {

class Registrations {
 public:
  using Saved = std::function<void(const Status&)>;

  // `settings` must outlive it.
  Registrations(net::EventLoop& loop, const checks::Settings& settings, StateFolder folder,
                SavedState state);

  // Both are replaced by rename().
  LocalKeys& keys() { return model_->keys; }
  const consul::registry::Topics& topics() const { return model_->topics; }
  consul::Waits& waits() { return waits_; }
  // Without the keys. Call save_soon() after a change, unless one of the functions below makes it.
  SavedState& state() { return state_; }

  void run(const consul::registry::Plan& plan);
  // Keys and values, for checks whose states the agent finds out anew after a restart.
  void set_states(const std::vector<std::pair<std::string, std::string>>& states);
  // With which an instance is published. Nothing: the agent's login.
  std::optional<consul::Token> token_of(std::string_view key) const;
  void set_token(const std::string& key, std::optional<consul::Token> token);
  // With which an alias check reads the catalog. Call it before the check exists. token_of() and
  // forget() take the key of its state too.
  void set_alias_token(const std::string& state_key, const consul::Token& token);
  void set_unconfirmed(const std::string& key, bool is_unconfirmed);
  // The cluster no longer has the instance.
  void forget(const std::string& key);
  // Removes the instance if it is unconfirmed and has another token, so that nobody inherits its
  // checks. Returns whether it has.
  bool remove_unconfirmed(const std::string& key, const std::optional<consul::Token>& token);
  void rename(const std::string& node);
  // Wakes, in a later turn, those among waits() that wait for the topic.
  void wake(std::string_view topic);
  // Before the process ends. It kills the scripts that are running.
  void stop_checks() { model_->checks.reset(); }
  // Calls in the same turn of the event loop share one write.
  void save_soon();
  void when_saved(Saved done);
  // Rewrites the whole file.
  Status save();

  // For callers without a token. Their registrations follow it when it changes.
  consul::Token default_token;
  // Gets the key of a record whose value or states have changed.
  std::function<void(const std::string& key)> on_change = [](const std::string&) {};
  // Gets these keys first, and may set the states that follow from them.
  std::function<void(const std::set<std::string>& keys)> derive_states = [](const auto&) {};

 private:
  struct Model {
    Model(const std::string& node, consul::Waits& waits)
        : keys(node), topics(keys.registry(), waits) {}

    LocalKeys keys;
    consul::registry::Topics topics;
    std::optional<LocalChecks> checks;
  };

  void build(const std::string& node, const client::ByName<LocalKeys::Entry>& entries);
  void restart_probes();
  void commit();
  void note_unsaved(const std::string& key, std::chrono::milliseconds delay);
  SavedState::Key saved_form(const LocalKeys::Entry& entry) const;
  Status save_changes();
  void save_within(std::chrono::milliseconds delay);
  void on_save_due();

  net::EventLoop& loop_;
  const checks::Settings& settings_;
  StateFolder folder_;
  SavedState state_;
  SystemClock clock_;
  consul::Waits waits_;
  checks::HostNames names_;
  std::unique_ptr<Model> model_;
  std::set<std::string> changed_;  // since the last commit
  bool is_committing_ = false;
  std::set<std::string> unsaved_;
  bool must_save_all_ = false;
  std::vector<Saved> saving_;
  Monotonic save_at_ = Monotonic::max();
  Monotonic saved_at_{0};
  bool has_failed_to_save_ = false;
  net::Timer save_timer_;
  net::Timer wake_timer_;
};

}  // namespace kvorum::cli::agent

// RuntimeSettings: the options of a running node, shared by all threads. Implements CONFIG GET, SET
// and REWRITE. A published Config never changes: SET publishes a new one and increments the
// version, which a loop can check with one atomic load (SettingsView). Code that can't read the
// current Config each time is notified by the observer.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "config/config.h"
#include "config/options.h"
#include "config/redis_conf.h"

namespace kvorum {

class RuntimeSettings {
 public:
  using Pair = std::pair<std::string_view, std::string_view>;
  // Receives the new Config after every SET, whichever options changed. Runs on the thread that
  // calls set(), one call at a time, before the client gets its reply. Must not call set or
  // rewrite.
  using Observer = std::function<void(const Config&)>;

  // Returns why the system can't support a new Config; empty if it can.
  using Check = std::function<std::string(const Config&)>;

  // Receives what a start would log about the same values. Like the observer, but it gets each
  // notice only once, because programs repeat their settings on every connection.
  using Listener = std::function<void(const std::string& notice)>;

  // `file` is where rewrite() writes; empty if the node was started without one.
  explicit RuntimeSettings(Config config, std::string file = {});

  std::shared_ptr<const Config> snapshot() const;
  const Config& started() const { return *started_; }
  bool has_file() const { return !file_.empty(); }
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

  // CONFIG GET: the names and values of all options whose CONFIG name matches one of the globs in
  // any case, each once. An exact name is returned as it was requested.
  std::vector<std::pair<std::string, std::string>> get(
      std::span<const std::string_view> patterns) const;
  // CONFIG SET: applies all pairs or none. The error is the complete reply, as in Redis: "ERR …".
  Status set(std::span<const Pair> pairs);
  // The options as set() would leave them, or its error.
  Result<Config> try_set(std::span<const Pair> pairs) const;
  // For values that come from the cluster. They are not checked, and alone do not make rewrite()
  // save their options.
  void adopt(const std::function<void(Config&)>& change);
  // CONFIG REWRITE: saves the options set since the start to the file and leaves the rest of it
  // unchanged. Atomic: after a crash, the file is either the old or the new one. The error is the
  // complete reply. `users` replace the `user` lines of a redis.conf.
  Status rewrite(const std::optional<config::UserLines>& users = std::nullopt);

  // Call these before threads share this object.
  void observe(Observer observer) { observer_ = std::move(observer); }
  void check_with(Check check) { check_ = std::move(check); }
  void tell_notices_to(Listener listener) { listener_ = std::move(listener); }

 private:
  struct Change {
    const config::Option* option;
    std::string_view name;  // as the client gave it
    std::string_view text;
  };

  struct Tried {
    Config config;
    std::vector<Change> changes;
    std::vector<std::string> notices;
  };

  Result<Tried> try_changes(std::span<const Pair> pairs) const;
  static Result<std::vector<Change>> find_options(std::span<const Pair> pairs);
  // Returns the notices.
  static Result<std::vector<std::string>> apply(const std::vector<Change>& changes, Config& config);
  void tell(const std::vector<std::string>& notices);
  std::string_view blame(std::string_view sentence, const std::vector<Change>& changes) const;
  void publish(Config config);

  const std::string file_;
  Observer observer_;
  Check check_;
  Listener listener_;
  // Held during a whole set or rewrite, including the observer.
  std::mutex change_mutex_;
  std::set<const config::Option*> changed_;  // by set since the start
  std::set<std::string> told_;
  // Held only to copy the pointer.
  mutable std::mutex config_mutex_;
  std::shared_ptr<const Config> config_;
  const std::shared_ptr<const Config> started_ = config_;
  std::atomic<uint64_t> version_{1};
};

// One thread's view of the settings. Always current, and cheap while nothing changes.
class SettingsView {
 public:
  explicit SettingsView(const RuntimeSettings& settings)
      : settings_(settings), version_(settings.version()), config_(settings.snapshot()) {}

  // Valid until the next call.
  const Config& get() {
    if (settings_.version() != version_) [[unlikely]] {
      version_ = settings_.version();
      config_ = settings_.snapshot();
    }
    return *config_;
  }
  // Of what get() has returned last.
  uint64_t version() const { return version_; }

 private:
  const RuntimeSettings& settings_;
  uint64_t version_;
  std::shared_ptr<const Config> config_;
};

}  // namespace kvorum

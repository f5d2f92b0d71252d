// LiveCatalog: a Catalog as the consumer of a client::LiveRegistry. After an error there is none
// until the keys are loaded again. If it has only fallen behind, the old one is served for a while.
// It never makes a shared LiveRegistry fail or load again. Instead, it moves to one of its own.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/registry/live_registry.h"
#include "frontend/dns/backend.h"
#include "frontend/dns/catalog.h"
#include "frontend/dns/view.h"

namespace kvorum::dns {

class LiveCatalog final : private client::LiveRegistry::Consumer {
 public:
  // `shared`, which may be null, is read as dns.user, and has no consumers yet. `on_change` is
  // called when deferred queries may be able to continue.
  LiveCatalog(net::EventLoop& loop, const Settings& settings, Backend& backend,
              client::LiveRegistry* shared, std::function<void()> on_change);

  // Null unless it is complete.
  Catalog* catalog() { return live_->is_changing() && !is_leaving_ ? nullptr : served(); }
  // If that is changing, `on_change` follows.
  View view();
  // Call this regularly.
  void wake();
  // Sends the checks that answers have requested, unless a round is still running.
  void start_checks();
  // The catalog has all changes up to this revision. `callback` is called when it may have grown.
  uint64_t revision() const { return is_leaving_ ? 0 : live_->mirror().revision(); }
  void on_progress(std::function<void()> callback) { on_progress_ = std::move(callback); }

 private:
  std::vector<client::Mirror::Source> sources() const override;
  bool feeds_registry() const override { return own_.has_value(); }
  bool leaves_after(const client::Error& why) const override;
  void clear() override;
  void apply(const Change& change) override;
  void applied(const Change& change) override;
  void commit(bool loaded) override;
  bool wants_all_changes() const override { return true; }
  void abandoned(const client::Error* why) override;

  Catalog* served() const;
  bool checks_are_late() const;
  void use_own_registry();
  // Without an error, the catalog is only loaded again.
  void give_up(const client::Error* why, std::chrono::milliseconds pause = {});
  void leave(const client::Error* why);
  void tick();
  void warn_about(const std::string& key, std::string_view problem);

  net::EventLoop& loop_;
  const Settings& settings_;
  Backend& backend_;
  const std::function<void()> on_change_;
  std::function<void()> on_progress_;
  SystemClock clock_;
  client::LiveRegistry* const shared_;
  std::optional<client::LiveRegistry> own_;
  client::LiveRegistry* live_;  // one of the two
  net::Timer timer_;
  net::Timer abandoned_timer_;
  net::Timer leaving_timer_;
  bool is_leaving_ = false;
  bool is_loaded_ = false;
  bool is_awaited_ = false;  // a view was changing
  std::string last_failure_;
  size_t warnings_ = 0;     // since the last tick()
  std::string warned_key_;  // so that a collection gets one warning, not one for each element
  size_t checks_ = 0;       // in flight
  Monotonic checks_begun_{0};

  std::shared_ptr<Catalog> catalog_;
  std::shared_ptr<Catalog> served_;  // the same once it is loaded
  Monotonic served_until_{0};        // otherwise
  Monotonic load_begun_{0};
  Monotonic load_time_{0};
  int pauses_per_load_ = 1;
};

}  // namespace kvorum::dns

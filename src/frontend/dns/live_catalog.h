// LiveCatalog: a Catalog as the copy of a client::Mirror. After an error there is none until the
// keys are loaded again. If it has only fallen behind, the old one is served for a while.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "client/mirror.h"
#include "frontend/dns/backend.h"
#include "frontend/dns/catalog.h"

namespace kvorum::dns {

class LiveCatalog final : private client::Mirror::Copy {
 public:
  // `on_checked` is called when a round of checks has finished or failed.
  LiveCatalog(net::EventLoop& loop, const Settings& settings, Backend& backend,
              std::function<void()> on_checked);

  // Null unless it is complete.
  Catalog* catalog() {
    return mirror_.is_loaded() || loop_.now() < served_until_ ? served_.get() : nullptr;
  }
  // Sends the checks that answers have requested, unless a round is still running.
  void start_checks();
  // The catalog has all changes up to this revision. `callback` is called when it may have grown.
  uint64_t revision() const { return mirror_.revision(); }
  void on_progress(std::function<void()> callback) { on_progress_ = std::move(callback); }
  // Of dns.user.
  std::string password() const { return backend_.password(verbatim_password_); }

 private:
  void clear() override;
  void apply(const Change& change) override;
  void commit(bool loaded) override;
  bool wants_all_changes() const override { return true; }
  void abandoned(const client::Error* why) override;

  client::LocalAccess access();
  void look_after();
  void warn_about(const std::string& key, std::string_view problem);

  net::EventLoop& loop_;
  const Settings& settings_;
  Backend& backend_;
  const std::function<void()> on_checked_;
  std::function<void()> on_progress_;
  SystemClock clock_;
  client::Mirror mirror_;
  net::Timer timer_;
  net::Timer abandoned_timer_;
  std::string last_failure_;
  size_t warnings_ = 0;     // since the last look_after()
  std::string warned_key_;  // so that a collection gets one warning, not one for each element
  size_t checks_ = 0;       // in flight

  std::shared_ptr<Catalog> catalog_;
  std::shared_ptr<Catalog> served_;  // the same once it is loaded
  Monotonic served_until_{0};        // otherwise
  Monotonic load_begun_{0};
  Monotonic load_time_{0};
  int pauses_per_load_ = 1;
  bool verbatim_password_ = false;
};

}  // namespace kvorum::dns

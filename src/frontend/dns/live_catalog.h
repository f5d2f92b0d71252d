// Feed: keeps a Catalog current as a RESP client of its own node. It subscribes, loads the keys,
// and then applies events at each `sync`. After any error it discards the catalog and starts over.
// If it has only fallen behind, the old catalog is served for a while, until the new one is loaded.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/follower.h"
#include "client/local_link.h"
#include "frontend/dns/backend.h"
#include "frontend/dns/catalog.h"

namespace kvorum::dns {

class Feed final : private client::LocalLink::Owner {
 public:
  // `on_checked` is called when a round of checks has finished or failed.
  Feed(net::EventLoop& loop, const Settings& settings, Backend& backend,
       std::function<void()> on_checked);

  // Null unless it is complete.
  Catalog* catalog() { return loaded_ || loop_.now() < served_until_ ? served_.get() : nullptr; }
  // Sends the checks that answers have requested, unless a round is still running.
  void start_checks();
  // The catalog has all changes up to this revision. `callback` is called when it may have grown.
  uint64_t revision() const { return revision_; }
  void on_progress(std::function<void()> callback) { on_progress_ = std::move(callback); }
  // Of dns.user.
  std::string password() const { return backend_.password(verbatim_password_); }

 private:
  void connect_link(net::Fd socket) override { backend_.accept(std::move(socket)); }
  void on_link_lost(const client::Error& error) override;
  void connect();
  void probe();
  void abandon(const client::Error& why);
  void abandon(const char* why) { abandon(client::Error{{why}}); }
  void reload();
  void disconnect();
  void discard();
  // Does nothing after a failure. `on_reply` gets no error but that of a wrong type.
  template <class OnReply>
  void call(const client::Request& request, OnReply on_reply);
  void call(const client::Request& request);
  void on_message(const resp::Value& message);
  client::Request limited(client::Request fetch_all, bool of_services) const;
  void load();
  void fetch(const std::string& key);
  void enqueue(Change change);
  void commit();
  void apply(const Change& change);
  void warn_about(const std::string& key, std::string_view problem);

  net::EventLoop& loop_;
  const Settings& settings_;
  Backend& backend_;
  const std::function<void()> on_checked_;
  std::function<void()> on_progress_;
  uint64_t revision_ = 0;
  SystemClock clock_;
  client::LocalLink link_;
  net::Timer timer_;
  std::chrono::milliseconds retry_delay_{0};
  std::string last_failure_;
  size_t warnings_ = 0;  // since the last probe

  // What belongs to one connection.
  struct Attempt {
    client::Follower follower;
    Monotonic begun{0};
    std::vector<Change> pending{};
    size_t pending_bytes = 0;
    uint64_t revision = 0;  // of the last event
    size_t fetches = 0;
    size_t checks = 0;
  };
  std::optional<Attempt> attempt_;
  std::shared_ptr<Catalog> catalog_;
  std::shared_ptr<Catalog> served_;  // the same once it is loaded
  Monotonic served_until_{0};        // otherwise
  Monotonic load_time_{0};
  int pauses_per_load_ = 1;
  bool loaded_ = false;
  bool verbatim_password_ = false;
};

}  // namespace kvorum::dns

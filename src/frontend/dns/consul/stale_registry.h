// StaleRegistry: the registry as the node's own store has it, for Consul's domain. A LiveRegistry
// needs a leader to load, so this one stands in, for example after a restart without a majority.
// It is read once, and follows no changes. One event loop.
#pragma once

#include <optional>

#include "client/login_link.h"
#include "client/registry/registry.h"
#include "frontend/dns/backend.h"
#include "frontend/dns/settings.h"

namespace kvorum::dns {

class StaleRegistry final : private client::LocalLink::Owner {
 public:
  StaleRegistry(net::EventLoop& loop, const Settings& settings, Backend& backend);

  // Null unless it is loaded.
  const client::Registry* get() const { return is_loaded_ ? &*registry_ : nullptr; }
  // Call this regularly. It loads the registry or drops it.
  void tick(bool has_live_registry);

 private:
  void connect_link(net::Fd socket) override { access_.accept(std::move(socket)); }
  void on_link_lost(const client::Error& /*error*/) override { drop(); }
  void load();
  void subscribe();
  void on_message(const resp::Value& message);
  void drop();

  net::EventLoop& loop_;
  const Settings& settings_;
  Backend& backend_;
  const client::LocalAccess access_;
  client::LocalLink link_;
  std::optional<client::Registry> registry_;
  bool is_loaded_ = false;
  size_t resets_due_ = 0;  // one for each prefix
  Monotonic next_load_;
  Monotonic kept_until_{0};
};

}  // namespace kvorum::dns

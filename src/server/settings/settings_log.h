// SettingsLog: tells the operator which databases evict, and which of the node's options do not
// apply. Used by loop 0 only.
#pragma once

#include <optional>

#include "command/settings/setting_table.h"
#include "server/session/loop_context.h"
#include "state/cache/caches.h"

namespace kvorum::server {

class SettingsLog {
 public:
  explicit SettingsLog(LoopContext& loop) : loop_(loop) {}

  // Call this regularly, once the cluster has heard of the node's options.
  void tick(const command::Settings& values, storage::View& view);

 private:
  void tell_differences(storage::View& view, bool is_held_back) const;
  void warn_of_caches(const command::Caches& caches, bool is_held_back);

  LoopContext& loop_;
  std::optional<command::CacheOptions> told_;
  Monotonic next_look_{0};
  Monotonic next_reminder_{0};  // that a policy is held back
  Monotonic next_alarm_{0};     // that a cache is full
};

}  // namespace kvorum::server

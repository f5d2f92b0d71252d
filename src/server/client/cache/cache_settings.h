// CacheSettings: takes the node's options for caches, and CONFIG SET of them, into the replicated
// state (command/shared/cache_reports.h). Used by the loop's thread only.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "command/shared/cache_reports.h"
#include "config/runtime_settings.h"
#include "server/client/local_reader.h"
#include "server/client/own_writes.h"
#include "server/session/loop_context.h"
#include "state/cache/caches.h"

namespace kvorum::server {

class CacheSettings {
 public:
  // Create it before the node serves clients.
  CacheSettings(LoopContext& loop, LocalReader& reader, OwnWrites& writes);

  // Call this before commands run. So each loop logs the node's options ahead of its first write.
  void declare() {
    if (!is_declared()) send_report();
  }
  // Whether the cluster has all of this node's options that it needs.
  bool is_declared() const {
    return checked_at_ == std::pair(loop_.node.state.shared_version.load(), loop_.feature_level());
  }
  // Call this regularly on loop 0.
  void look_after();

  // As they are once the cluster has heard of this node's options.
  command::Caches caches();
  // Gives the results of CONFIG GET the cluster's values.
  void show(std::vector<std::pair<std::string, std::string>>& options);

  // What a CONFIG SET has to log; nothing if it need not. The error is its reply.
  Result<std::optional<command::CacheOptions>> wanted_by(
      std::span<const RuntimeSettings::Pair> pairs);
  // `done` gets the reply for the client.
  void change(const Session& session, const command::CacheOptions& wanted,
              std::function<void(std::string reply)> done);

 private:
  void send_report();
  void warn(const command::Caches& caches);

  LoopContext& loop_;
  LocalReader& reader_;
  OwnWrites& writes_;
  command::CacheReport report_;
  // The shared version and the feature level at which no report was due.
  std::optional<std::pair<uint64_t, FeatureLevel>> checked_at_;
  bool is_in_flight_ = false;
  bool has_compared_ = false;  // the node's options with the cluster's
  Monotonic next_look_{0};
  Monotonic next_reminder_{0};  // that a policy is held back
  Monotonic next_alarm_{0};     // that a cache is full
};

}  // namespace kvorum::server

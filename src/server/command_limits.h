// The limits that this node's options set for commands, at a feature level of the cluster.
#pragma once

#include <cstdint>
#include <optional>

#include "base/feature_level.h"
#include "command/table.h"
#include "config/config.h"
#include "config/runtime_settings.h"
#include "config/write_limits.h"
#include "server/client_memory.h"
#include "state/work_limits.h"

namespace kvorum::server {

inline bool is_database(const Config& config, int64_t number) {
  return number >= 0 && number < int64_t{config.server.databases};
}

// Whether Redis clients see etcd's keys in this database.
inline bool shows_etcd(const Config& config, int64_t number) {
  return number != 0 && number == int64_t{config.etcd.database};
}

inline bool is_selectable(const Config& config, int64_t number) {
  return is_database(config, number) || shows_etcd(config, number);
}

inline command::ArgumentLimits argument_limits(const Config& config, FeatureLevel level) {
  return {config.storage.max_key_bytes, config.storage.max_value_bytes, level};
}

inline command::WorkLimits work_limits_of(const Config& config, FeatureLevel level) {
  const uint64_t returned_bytes =
      std::max<uint64_t>(pending_bytes_max_of(config), 64 << 20) / 2 * 3;
  return {.bulk_rows_max = config.storage.max_bulk_rows,
          .script_steps_max = config.scripts.max_steps,
          .script_bytes_max = script_bytes_max_of(config),
          .key_bytes_max = config.storage.max_key_bytes,
          .databases = config.server.databases,
          .returned_bytes_max = level.has_bounded_pops() ? returned_bytes : 0};
}

// These and the size of a reply, kept for a thread that needs them for each command.
class CommandLimits {
 public:
  // Call this before the others.
  void update(SettingsView& settings, FeatureLevel level) {
    const Config& config = settings.get();
    if (settings_version_ == settings.version() && arguments_.feature_level == level) return;
    settings_version_ = settings.version();
    arguments_ = argument_limits(config, level);
    work_ = work_limits_of(config, level);
    reply_bytes_ = reply_bytes_max(config);
  }
  const command::ArgumentLimits& arguments() const { return arguments_; }
  const command::WorkLimits& work() const { return work_; }
  size_t reply_bytes() const { return reply_bytes_; }

 private:
  std::optional<uint64_t> settings_version_;
  command::ArgumentLimits arguments_;
  command::WorkLimits work_;
  size_t reply_bytes_ = 0;
};

}  // namespace kvorum::server

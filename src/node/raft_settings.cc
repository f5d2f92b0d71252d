#include "node/raft_settings.h"

#include <algorithm>
#include <chrono>

#include "client/instance.h"
#include "config/log_memory.h"
#include "node/folder/data_folder.h"
#include "state/cache/registry_keys.h"

namespace kvorum::server {

replica::RaftStageOptions stage_options(const Config& config) {
  replica::RaftStageOptions options;
  options.tick = std::chrono::milliseconds(config.raft.tick_ms);
  options.freshness_interval = std::chrono::milliseconds(config.raft.heartbeat_interval_ms);
  options.request_timeout = std::chrono::milliseconds(config.server.request_timeout_ms);
  // A long election timeout is the sign of a slow network. Clients wait for these answers, though.
  options.question_timeout = std::clamp(std::chrono::milliseconds(config.raft.election_timeout_ms),
                                        options.question_timeout, 4 * options.question_timeout);
  options.expire_batch_max = config.expiry.max_batch;
  options.value_bytes_max = config.storage.max_value_bytes;
  options.history_bytes_max = config.watch.history.max_bytes;
  options.history_age_max_ms = config.watch.history.max_age_s * 1000;
  options.replaces_redis = config.redis.replaced;
  options.hold_feature_level = config.raft.hold_feature_level;
  options.disk_stall = std::chrono::milliseconds(config.raft.disk_stall_ms);
  options.check_interval = std::chrono::seconds(config.raft.check_interval_s);
  options.grace = std::chrono::milliseconds(config.services.grace_ms);
  options.grace_prefixes = client::registry_prefixes(config.services.prefix);
  // Without a prefix, registrations cannot be told from other keys.
  std::erase(options.grace_prefixes, "");
  options.grace_prefixes.push_back(config.consul.prefix + "lease/");
  return options;
}

std::vector<std::string> registry_prefixes_of(const Config& config) {
  std::vector<std::string> prefixes = client::registry_prefixes(config.services.prefix);
  std::vector<std::string> served;
  if (config.consul.port != 0 || config.dns.port != 0) served = prefixes;
  if (config.consul.port != 0) served.push_back(config.consul.prefix);
  if (config.dns.port != 0) served.push_back(config.dns.record_prefix);
  prefixes.push_back(config.consul.prefix);
  prefixes.push_back(config.dns.record_prefix);
  for (const std::string& prefix : served) prefixes.push_back(command::reserving_all(prefix));
  return prefixes;
}

raft::CoreOptions core_options(const Config& config, raft::NodeId id) {
  auto ticks = [&](uint64_t ms) {
    return static_cast<uint32_t>(std::max<uint64_t>(1, ms / config.raft.tick_ms));
  };
  raft::CoreOptions options;
  options.id = id;
  options.level_floor = kFeatureLevelFloor;
  options.random_seed = random_u64();  // different at every start
  options.tick_ms = static_cast<uint32_t>(config.raft.tick_ms);
  options.election_timeout_ticks = ticks(config.raft.election_timeout_ms);
  options.heartbeat_interval_ticks = ticks(config.raft.heartbeat_interval_ms);
  // Nodes do not tick at the same time, so even clocks without drift need a margin of one tick.
  options.lease_ticks =
      std::min(options.election_timeout_ticks - 1,
               ticks(config.raft.election_timeout_ms - config.raft.clock_drift_ms));
  if (config.raft.disk_stall_ms > 0) options.disk_stall_ticks = ticks(config.raft.disk_stall_ms);
  const LogMemory memory = log_memory_of(config);
  options.uncommitted_bytes_max = memory.uncommitted_bytes;
  options.tail_bytes_max = memory.tail_bytes;
  return options;
}

}  // namespace kvorum::server

#include "cli/maintenance/redis_start.h"

#include <filesystem>

#include "base/logger.h"
#include "cli/import/redis_folder.h"
#include "config/redis_persistence.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {

namespace {

client::Remote own_node(server::Preparation& preparation) {
  return {[&preparation] { return preparation.connect(); }, std::chrono::minutes(1)};
}

// Clients may only write once `loading` is gone for good, because the next load would delete that.
Status load_once(const Config& config, bool has_writes, server::Preparation& preparation) {
  if (has_writes || !config::file_that_redis_loads(config.redis).empty()) {
    const auto report = [&preparation](uint64_t percent) { return preparation.report(percent); };
    if (Status s = import::load_redis_folder(config.redis, own_node(preparation), report); !s)
      return s;
  }
  const std::string path = server::loading_path(config.node.data_dir);
  std::error_code error;
  std::filesystem::remove(path, error);
  if (error) return fail("can't remove {}: {}", path, error.message());
  return storage::sync_path(config.node.data_dir);
}

void tell_of_files_here(const Config& config) {
  Config::Redis options = config.redis;
  options.dir = ".";
  for (const bool appendonly : {true, false}) {
    options.appendonly = appendonly;
    const std::string file = config::file_that_redis_loads(options);
    if (file.empty()) continue;
    return log_warning(
        "{0} is not loaded without --dir. Run 'kvorum import {0}', or stop the node, move {1} "
        "away, and add '--dir .{2}'",
        file, config.node.data_dir, appendonly ? " --appendonly yes" : "");
  }
}

void tell_of_unloaded_aof(const Config& config) {
  Config::Redis other = config.redis;
  other.appendonly = true;
  const std::string ignored = config::file_that_redis_loads(other);
  if (ignored.empty() || !config::file_that_redis_loads(config.redis).empty()) return;
  log_warning("as in Redis, {0} is not loaded with `appendonly no`. To copy it: kvorum import {0}",
              ignored);
}

}  // namespace

Status prepare_like_redis(server::Node& node) {
  const Config config = node.current_config();
  const replica::NodeState& state = node.services().state;
  const bool alone = config.raft.join.empty() && !state.has_peers.load();
  if (config.redis.replaced && !alone && !wants_members(config)) {
    return fail("this node has other members: add --peer-port to the options of Redis");
  }
  std::error_code error;
  const bool loads = std::filesystem::exists(server::loading_path(config.node.data_dir), error);
  if (error) return fail("can't read {}: {}", config.node.data_dir, error.message());
  if (!config.redis.dir.empty()) {
    if (loads) tell_of_unloaded_aof(config);
  } else if (config.node.data_dir == Config().node.data_dir && state.applied_index.load() == 0) {
    tell_of_files_here(config);
  }
  if (!loads) return ok();
  node.prepare_with([config, &state](server::Preparation& preparation) {
    return load_once(config, state.key_count.load() > 0, preparation);
  });
  return ok();
}

}  // namespace kvorum::maintenance

#include "cli/maintenance/redis_start.h"

#include <filesystem>

#include "base/logger.h"
#include "cli/import/redis_folder.h"
#include "cli/maintenance/redis_users.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {

namespace {

client::Remote own_node(server::Preparation& preparation) {
  return {[&preparation] { return preparation.connect(); }, std::chrono::minutes(1)};
}

// Clients may only write once `loading` is gone for good, because the next load would delete that.
Status load_once(const Config& config, bool has_writes, server::Preparation& preparation) {
  if (has_writes || !import::file_that_redis_loads(config.redis).empty()) {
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

// Redis writes to the parts of an append-only file without touching its manifest.
bool is_newer_than_node(const std::filesystem::path& file, const Config& config) {
  namespace fs = std::filesystem;
  std::error_code error;
  const auto began = fs::last_write_time(config.node.data_dir + "/identity", error);
  if (file.extension() != ".manifest") return fs::last_write_time(file, error) > began;
  for (fs::directory_iterator at(file.parent_path(), error), end; !error && at != end;
       at.increment(error)) {
    if (at->last_write_time(error) > began) return true;
  }
  return false;
}

void tell_of_files_here(const Config& config) {
  Config::Redis options = config.redis;
  options.dir = ".";
  for (const bool appendonly : {true, false}) {
    options.appendonly = appendonly;
    const std::string file = import::file_that_redis_loads(options);
    if (file.empty()) continue;
    return log_warning(
        "{0} is not loaded without --dir. Run 'kvorum import {0}', or stop the node, move {1} "
        "away, and add '--dir .{2}'",
        file, config.node.data_dir, appendonly ? " --appendonly yes" : "");
  }
}

void tell_of_unloaded_files(const Config& config, bool loads) {
  const std::string file = import::file_that_redis_loads(config.redis);
  if (!file.empty()) {
    if (loads) return;
    if (is_newer_than_node(file, config)) {
      return log_error(
          "{0} has changed since this node was created, and is not loaded again. If Redis has the "
          "current data, stop the node and move {1} away",
          file, config.node.data_dir);
    }
    return log_warning(
        "{} is neither loaded nor updated: only a new node without --join loads it. The data are "
        "in {}; save them with 'kvorum backup', or move that folder away to load the file instead",
        file, config.node.data_dir);
  }
  Config::Redis other = config.redis;
  other.appendonly = !other.appendonly;
  const std::string ignored = import::file_that_redis_loads(other);
  if (ignored.empty() || !loads) return;
  log_warning("as in Redis, {0} is not loaded with `appendonly {1}`. To copy it: kvorum import {0}",
              ignored, config.redis.appendonly ? "yes" : "no");
}

}  // namespace

Status prepare_like_redis(server::Node& node, bool has_yaml) {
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
    tell_of_unloaded_files(config, loads);
  } else if (config.node.data_dir == Config().node.data_dir && state.applied_index.load() == 0) {
    tell_of_files_here(config);
  }

  const RedisUsers users(config, node.services().initial_users);
  // The last `user` may have been removed. YAML cannot name users, so a move to it removes none.
  const bool follows_options =
      config.redis.replaced || config.redis.names_users || (users.were_applied() && !has_yaml);
  bool changes_users = follows_options && users.have_changed();
  if (changes_users && !alone) {
    log_warning(
        "the cluster keeps its users; to apply changes of the configured ones, run ACL LOAD");
    changes_users = false;
  }
  if (!loads && !changes_users) return ok();
  const auto work = [=, &state](server::Preparation& preparation) {
    const bool has_writes = state.key_count.load() > 0;
    Status status = changes_users ? users.apply(own_node(preparation)) : ok();
    return status && loads ? load_once(config, has_writes, preparation) : status;
  };
  node.prepare_with(work, /*holds_clients=*/!loads);
  return ok();
}

}  // namespace kvorum::maintenance

#include "cli/maintenance/redis_start.h"

#include <filesystem>

#include "base/logger.h"
#include "base/replace_file.h"
#include "cli/import/redis_folder.h"
#include "command/acl/user.h"
#include "config/read_file.h"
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

void tell_of_unloaded_files(const Config& config, bool loads) {
  const std::string file = import::file_that_redis_loads(config.redis);
  if (!file.empty()) {
    if (loads) return;
    return log_warning(
        "{} is neither loaded nor updated: only a new node without --join loads it. The data are "
        "in {}; save them with 'kvorum backup'",
        file, config.node.data_dir);
  }
  Config::Redis other = config.redis;
  other.appendonly = !other.appendonly;
  const std::string ignored = import::file_that_redis_loads(other);
  if (ignored.empty() || !loads) return;
  log_warning("as in Redis, {0} is not loaded with `appendonly {1}`. To copy it: kvorum import {0}",
              ignored, config.redis.appendonly ? "yes" : "no");
}

std::string users_hash_path(const Config& config) {
  return config.node.data_dir + "/configured-users";
}

// Empty without users, like a missing file.
std::string hash_of_users(const command::acl::StoredUsers& users) {
  std::string all;
  for (const auto& [name, user] : users) all += user;
  return all.empty() ? all : command::acl::hash_password(all);
}

Status apply_users(const Config& config, const std::string& hash,
                   server::Preparation& preparation) {
  // After a crash in between, no configuration may pass for the one that is applied.
  if (Status s = replace_file(users_hash_path(config), "unknown"); !s) return s;
  const auto reply = own_node(preparation).call({"ACL", "LOAD"});
  if (!reply) return fail("can't apply the configured users: {}", reply.error().message);
  return replace_file(users_hash_path(config), hash);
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
  if (!config.redis.dir.empty()) tell_of_unloaded_files(config, loads);

  // Redis reads its users at each start, so a user that is removed there must lose its access.
  const std::string hash = hash_of_users(node.services().initial_users);
  bool changes_users = (config.redis.replaced || config.redis.names_users) &&
                       hash != config::read_file(users_hash_path(config)).value_or("");
  if (changes_users && !alone) {
    log_warning(
        "the cluster keeps its users; to apply changes of the configured ones, run ACL LOAD");
    changes_users = false;
  }
  if (!loads && !changes_users) return ok();
  node.prepare_with([=, &state](server::Preparation& preparation) {
    const bool has_writes = state.key_count.load() > 0;
    Status status = changes_users ? apply_users(config, hash, preparation) : ok();
    return status && loads ? load_once(config, has_writes, preparation) : status;
  });
  return ok();
}

}  // namespace kvorum::maintenance

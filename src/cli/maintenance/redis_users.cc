#include "cli/maintenance/redis_users.h"

#include <utility>

#include "command/acl/user.h"

namespace kvorum::maintenance {

namespace acl = command::acl;

RedisUsers::RedisUsers(const Config& config, acl::StoredUsers configured)
    : folder_(config.node.data_dir),
      has_file_(!config.acl.file.empty()),
      configured_(std::move(configured)),
      wanted_(server::hashes_of_users(config, configured_)) {
  configured_.emplace(acl::kDefaultUser, acl::encode(acl::open_user()));
  const std::optional<server::UserHashes> applied = server::read_applied_users(folder_);
  were_applied_ = applied.has_value();
  applied_ = applied.value_or(server::hashes_of_users(Config(), {}));
}

Status RedisUsers::apply(client::Remote node) const {
  constexpr std::string_view kUnknown = "unknown";
  std::vector<client::Request> requests;
  // For a crash, after which the options may change again.
  server::UserHashes meanwhile = applied_;
  for (auto& [name, hash] : meanwhile) {
    if (wanted_.contains(name)) continue;
    hash = kUnknown;
    requests.push_back({"ACL", "DELUSER", name});
  }
  for (const auto& [name, hash] : wanted_) {
    if (meanwhile[name] == hash) continue;
    meanwhile[name] = kUnknown;
    client::Request request = acl::decode_user(configured_.at(name)).rules();
    request.insert(request.begin(), {"ACL", "SETUSER", name, "reset"});
    requests.push_back(std::move(request));
  }
  if (has_file_) requests = {client::Request{"ACL", "LOAD"}};
  if (Status saved = server::save_applied_users(folder_, meanwhile); !saved) return saved;
  for (const client::Request& request : requests) {
    const auto reply = node.call(request);
    if (!reply) return fail("can't apply the configured users: {}", reply.error().message);
  }
  return server::save_applied_users(folder_, wanted_);
}

}  // namespace kvorum::maintenance

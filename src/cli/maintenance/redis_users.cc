//   <data>/configured-users = { name " " (hash | "unknown") LF }
#include "cli/maintenance/redis_users.h"

#include <filesystem>
#include <fstream>
#include <utility>

#include "base/replace_file.h"
#include "command/acl/user.h"

namespace kvorum::maintenance {

namespace acl = command::acl;

RedisUsers::RedisUsers(const Config& config, acl::StoredUsers configured)
    : path_(config.node.data_dir + "/configured-users"),
      has_file_(!config.acl.file.empty()),
      configured_(std::move(configured)) {
  // After ACL SAVE, an edit may give the file the content that it had at the last start.
  std::error_code error;
  const auto edited = std::filesystem::last_write_time(config.acl.file, error).time_since_epoch();
  const std::string time = has_file_ ? std::to_string(edited.count()) : "";
  const std::string open = acl::encode(acl::open_user());
  configured_.emplace(acl::kDefaultUser, open);
  for (const auto& [name, user] : configured_) wanted_[name] = acl::hash_password(user + time);
  std::ifstream file(path_);
  were_applied_ = file.is_open();
  for (std::string name, hash; file >> name >> hash;) applied_[name] = hash;
  applied_.emplace(acl::kDefaultUser, acl::hash_password(open));
}

Status RedisUsers::apply(client::Remote node) const {
  constexpr std::string_view kUnknown = "unknown";
  std::vector<client::Request> requests;
  Hashes meanwhile = applied_;  // for a crash, after which the options may change again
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
  if (Status saved = save(meanwhile); !saved) return saved;
  for (const client::Request& request : requests) {
    const auto reply = node.call(request);
    if (!reply) return fail("can't apply the configured users: {}", reply.error().message);
  }
  return save(wanted_);
}

Status RedisUsers::save(const Hashes& hashes) const {
  std::string text;
  for (const auto& [name, hash] : hashes) text += fmt::format("{} {}\n", name, hash);
  return replace_file(path_, text);
}

}  // namespace kvorum::maintenance

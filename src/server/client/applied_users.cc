//   <data>/configured-users = { name " " (hash | "unknown") LF }
#include "server/client/applied_users.h"

#include <filesystem>
#include <fstream>

#include "base/replace_file.h"
#include "command/acl/user.h"
#include "server/client/configured_users.h"

namespace kvorum::server {

namespace acl = command::acl;

namespace {

constexpr const char* kAppliedUsersFile = "/configured-users";

// Another thread may write newer users and their record meanwhile, so each save is checked.
Status record_latest_users(const RuntimeSettings& settings, const command::CommandTable& table) {
  for (UserHashes recorded;;) {
    const auto config = settings.snapshot();
    const Result<acl::StoredUsers> users = read_configured_users(*config, table);
    if (!users) return fail("{}", users.error().message);
    UserHashes latest = hashes_of_users(*config, *users);
    if (latest == recorded) return ok();
    if (Status saved = save_applied_users(config->node.data_dir, latest); !saved) return saved;
    recorded = std::move(latest);
  }
}

}  // namespace

UserHashes hashes_of_users(const Config& config, acl::StoredUsers configured) {
  // A file that is saved again replaces the users, also if its content is the same.
  std::error_code error;
  const auto edited = std::filesystem::last_write_time(config.acl.file, error).time_since_epoch();
  const std::string time = config.acl.file.empty() ? "" : std::to_string(edited.count());
  configured.emplace(acl::kDefaultUser, acl::encode(acl::open_user()));
  UserHashes hashes;
  for (const auto& [name, user] : configured) hashes[name] = acl::hash_password(user + time);
  return hashes;
}

std::optional<UserHashes> read_applied_users(const std::string& folder) {
  std::ifstream file(folder + kAppliedUsersFile);
  if (!file.is_open()) return std::nullopt;
  UserHashes hashes;
  for (std::string name, hash; file >> name >> hash;) hashes[name] = hash;
  return hashes;
}

Status save_applied_users(const std::string& folder, const UserHashes& hashes) {
  std::string text;
  for (const auto& [name, hash] : hashes) text += fmt::format("{} {}\n", name, hash);
  return replace_file(folder + kAppliedUsersFile, text);
}

Status note_written_users(const RuntimeSettings& settings, const command::CommandTable& table) {
  const auto config = settings.snapshot();
  if (!config->redis.replaced && !config->redis.names_users) return ok();
  const Status noted = record_latest_users(settings, table);
  if (noted) return ok();
  return fail("the users were written, but a restart would undo later changes to them: {}",
              noted.error().message);
}

}  // namespace kvorum::server

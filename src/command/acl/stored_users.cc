#include "command/acl/stored_users.h"

#include <algorithm>
#include <utility>

#include "base/feature_level.h"
#include "command/acl/user.h"
#include "command/parse.h"
#include "state/audit_recorder.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command::acl {
namespace {

// Each change makes every client loop read all of them.
constexpr size_t kUsersMax = 10'000;
constexpr size_t kUsersBytesMax = 4 << 20;

std::string user_row(std::string_view name) {
  return std::string(kAfterBodies).append("U").append(name);
}

// The stored user of this name, or a new one.
User user_named(Keyspace& keys, const StoredUsers& users, std::string_view name) {
  if (const auto stored = users.find(name); stored != users.end())
    return decode_user(stored->second);
  const uint64_t index = keys.view().applied_state().applied.index.next().value();
  return {.name = std::string(name), .created = name == kDefaultUser ? 0 : index};
}

Status set_user(Keyspace& keys, StoredUsers& users, Args args) {
  return changed_by(user_named(keys, users, args[0]), Rules(args.begin() + 1, args.end()), nullptr)
      .map([&users](const User& user) { users[user.name] = encode(user); });
}

void audit_users(AuditRecorder& audit, StoredUsers before, const StoredUsers& users) {
  before.emplace(kDefaultUser, encode(open_user()));
  for (const auto& [name, stored] : before) {
    if (!users.contains(name)) audit.user_changed("removed", name);
  }
  for (const auto& [name, stored] : users) {
    const auto old = before.find(name);
    const bool is_new = old == before.end();
    if (!is_new && old->second == stored) continue;
    User user = decode_user(stored);
    const std::vector<std::string> hashes = std::exchange(user.password_hashes, {});
    std::string_view event = is_new ? "added" : "changed";
    if (!is_new && hashes != decode_user(old->second).password_hashes) event = "password-changed";
    audit.user_changed(event, name, fmt::format("{}", fmt::join(user.rules(), " ")));
  }
}

Status store_users(Keyspace& keys, const StoredUsers& before, const StoredUsers& users) {
  size_t bytes = 0;
  for (const auto& [name, user] : users) bytes += user.size();
  if (users.size() > kUsersMax || bytes > kUsersBytesMax) {
    return fail("OOM there may be {} users with {} bytes: remove some with ACL DELUSER", kUsersMax,
                kUsersBytesMax);
  }
  for (const auto& [name, user] : before) {
    if (!users.contains(name)) keys.erase_element(user_row(name));
  }
  for (const auto& [name, user] : users) {
    const auto old = before.find(name);
    if (old == before.end() || old->second != user) keys.put_element(user_row(name), user);
  }
  return ok();
}

void change_users(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::string_view change = args[1];
  const StoredUsers before = read_users(keys.view());
  const bool replaces = change == "REPLACE" || (change == "INITIAL" && before.empty());
  StoredUsers users = replaces ? StoredUsers() : before;
  users.emplace(kDefaultUser, encode(open_user()));
  int64_t removed = 0;
  for (std::string_view arg : args.subspan(2)) {
    if (replaces) {
      User user = decode_user(arg);
      // The initial users may have logged in already.
      if (!before.empty()) user.created = user_named(keys, before, user.name).created;
      users[user.name] = encode(user);
    }
    if (change == "REMOVE" && arg != kDefaultUser && users.erase(std::string(arg)) > 0) ++removed;
  }
  Status done = change == "SET" ? set_user(keys, users, args.subspan(2)) : ok();
  if (done) done = store_users(keys, before, users);
  if (!done) return reply.error(done.error().message);
  if (keys.audit() != nullptr) audit_users(*keys.audit(), before, users);
  change == "REMOVE" ? reply.integer(removed) : reply.ok();
}

FeatureLevel level_of_users(Args args) {
  if (args[1] == "REMOVE") return kUsers;
  const auto is_limited = [](std::string_view user) {
    return decode_user(user).limits_databases();
  };
  const bool has_rules = args[1] == "SET" ? std::ranges::any_of(args.subspan(3), names_databases)
                                          : std::ranges::any_of(args.subspan(2), is_limited);
  return has_rules ? kDatabaseRules : kUsers;
}

constexpr CommandSpec kStoredUserRows[] = {
    {.name = "users",
     .arity = -3,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{change_users},
     .level = kUsers,
     .level_for = level_of_users},
};

}  // namespace

StoredUsers read_users(storage::View& view) {
  const std::string prefix = user_row({});
  StoredUsers users;
  view.for_each_element_of(prefix, prefix, [&](std::string_view row, std::string_view user) {
    if (!row.starts_with(prefix)) return false;
    users.emplace_hint(users.end(), row.substr(prefix.size()), user);
    return true;
  });
  return users;
}

std::span<const CommandSpec> stored_user_commands() {
  return kStoredUserRows;
}

}  // namespace kvorum::command::acl

#include "command/acl/stored_users.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/feature_level.h"
#include "command/acl/shared_password.h"
#include "command/acl/user.h"
#include "command/acl/user_versions.h"
#include "state/audit_recorder.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command::acl {
namespace {

// Every client loop has a copy of all of them.
constexpr size_t kUsersMax = 10'000;
constexpr size_t kUsersBytesMax = 4 << 20;

std::string user_row(std::string_view name) {
  return std::string(kAfterBodies).append("U").append(name);
}

// Of all users. From feature level 12:  kAfterBodies "V=" -> users:varint bytes:varint
struct UsersSize {
  uint64_t users = 0;
  uint64_t bytes = 0;

  static std::string row() { return std::string(kAfterBodies).append("V="); }
  static UsersSize of(const StoredUsers& users) {
    UsersSize size{users.size()};
    for (const auto& [name, user] : users) size.bytes += user.size();
    return size;
  }
  static UsersSize read(storage::View& view) {
    const std::optional<std::string_view> stored = view.element(row());
    if (!stored) return of(read_users(view));
    ByteReader reader(*stored);
    return {reader.varint(), reader.varint()};
  }
  void write(Keyspace& keys) const {
    if (!keys.feature_level().has_user_summaries()) return;
    keys.put_element(row(), Joined(NumberBytes::varint(users), NumberBytes::varint(bytes)));
  }
};

// The stored user of this name, or a new one.
User user_named(Keyspace& keys, const StoredUsers& users, std::string_view name) {
  if (const auto stored = users.find(name); stored != users.end())
    return decode_user(stored->second);
  const uint64_t index = keys.view().applied_state().applied.index.next().value();
  return {.name = std::string(name), .created = name == kDefaultUser ? 0 : index};
}

// Applies rules to the default user. If they remove the shared password, it is revoked. `nopass`
// does not remove it.
Result<User> changed_default(User user, const Rules& rules, SharedPassword& password) {
  const auto has = [](const User& holder, const std::string& hash) {
    return std::ranges::count(holder.password_hashes, hash) > 0;
  };
  User whole = user;
  whole.any_password = false;
  for (const std::string& hash : password.hashes()) {
    if (!has(whole, hash)) whole.password_hashes.push_back(hash);
  }
  Result<User> after = changed_by(whole, rules, nullptr);
  if (!after) return after;
  // A rule may remove a hash that only the shared password has.
  Rules own;
  for (const std::string& rule : rules) {
    if (rule.starts_with('!')) own.push_back("#" + rule.substr(1));
    own.push_back(rule);
  }
  const auto is_kept = [&](const std::string& hash) { return has(*after, hash); };
  if (!after->any_password && !std::ranges::all_of(password.hashes(), is_kept)) {
    password.revoke();
    user.any_password = false;
  }
  return changed_by(std::move(user), own, nullptr);
}

Status set_user(Keyspace& keys, StoredUsers& users, SharedPassword& password, Args args) {
  const User user = user_named(keys, users, args[0]);
  const Rules rules(args.begin() + 1, args.end());
  const bool shares = user.name == kDefaultUser && !password.hashes().empty();
  return (shares ? changed_default(user, rules, password) : changed_by(user, rules, nullptr))
      .map([&users](const User& changed) { users[changed.name] = encode(changed); });
}

User default_user(const StoredUsers& users) {
  const auto stored = users.find(kDefaultUser);
  return stored == users.end() ? open_user() : decode_user(stored->second);
}

void store_password(Keyspace& keys, const SharedPassword& password, const StoredUsers& users) {
  const bool changed = SharedPassword::read(keys.view()).hashes() != password.hashes();
  password.write(keys);
  if (changed) raise_users_version(keys);
  if (!changed || keys.audit() == nullptr) return;
  User user = default_user(users);
  user.password_hashes.clear();
  user.any_password &= password.hashes().empty();
  keys.audit()->user_changed("password-changed", kDefaultUser,
                             fmt::format("{}", fmt::join(user.rules(), " ")));
}

// It adds no row for the default user, so that INITIAL still applies.
void hear_password(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::optional<PasswordReport> report = decode_password_report(args[2]);
  if (!report) return reply.error("ERR malformed report of a password");
  const StoredUsers users = read_users(keys.view(), {});
  SharedPassword password = SharedPassword::read(keys.view());
  password.hear(*report, *keys.view().applied_state().configuration, needs_no_login(users),
                keys.now());
  store_password(keys, password, users);
  reply.ok();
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

// Both may leave out users that do not change.
Status store_users(Keyspace& keys, const StoredUsers& before, const StoredUsers& users,
                   bool are_configured) {
  const UsersSize removed = UsersSize::of(before);
  const UsersSize added = UsersSize::of(users);
  UsersSize all = UsersSize::read(keys.view());
  all.users += added.users - removed.users;
  all.bytes += added.bytes - removed.bytes;
  if (all.users > kUsersMax || all.bytes > kUsersBytesMax) {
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
  if (before != users) all.write(keys);
  count_change_of_users(keys, before, users, are_configured);
  return ok();
}

void change_users(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::string_view change = args[1];
  if (change == "PASSWORD") return hear_password(keys, args, reply);
  const StoredUsers before = change == "SET"      ? read_users(keys.view(), args.subspan(2, 1))
                             : change == "REMOVE" ? read_users(keys.view(), args.subspan(2))
                                                  : read_users(keys.view());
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
  SharedPassword password = SharedPassword::read(keys.view());
  const bool had_password = !password.hashes().empty();
  Status done = change == "SET" ? set_user(keys, users, password, args.subspan(2)) : ok();
  if (done) done = store_users(keys, before, users, before.empty());
  if (!done) return reply.error(done.error().message);
  if (had_password && password.hashes().empty()) store_password(keys, password, users);
  if (keys.audit() != nullptr) audit_users(*keys.audit(), before, users);
  change == "REMOVE" ? reply.integer(removed) : reply.ok();
}

FeatureLevel level_of_users(Args args) {
  if (args[1] == "REMOVE") return kUsers;
  if (args[1] == "PASSWORD") return first_level_with(&FeatureLevel::has_shared_password);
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

StoredUsers read_users(storage::View& view, Args names) {
  StoredUsers users;
  const auto add = [&](std::string_view name) {
    if (const auto user = view.element(user_row(name))) users.emplace(name, *user);
  };
  add(kDefaultUser);
  std::ranges::for_each(names, add);
  return users;
}

bool needs_no_login(const StoredUsers& users) {
  const User user = default_user(users);
  return user.enabled && user.any_password;
}

std::optional<User> read_user(storage::View& view, std::string_view name) {
  const std::optional<std::string_view> stored = view.element(user_row(name));
  if (name != kDefaultUser) return stored ? std::optional(decode_user(*stored)) : std::nullopt;
  User user = stored ? decode_user(*stored) : open_user();
  add_passwords(user, SharedPassword::read(view).hashes());
  return user;
}

bool has_stored_users(storage::View& view) {
  return view.element(user_row(kDefaultUser)).has_value();
}

Status store_configured_users(Keyspace& keys, const StoredUsers& users) {
  const StoredUsers before = read_users(keys.view());
  Status stored = store_users(keys, before, users, /*are_configured=*/true);
  if (stored && keys.audit() != nullptr) audit_users(*keys.audit(), before, users);
  return stored;
}

void store_shared_password(Keyspace& keys, const PasswordHashes& hashes, bool by_command) {
  SharedPassword password = SharedPassword::read(keys.view());
  password.set(hashes, by_command ? keys.now() : 0);
  store_password(keys, password, read_users(keys.view(), {}));
}

std::span<const CommandSpec> stored_user_commands() {
  return kStoredUserRows;
}

}  // namespace kvorum::command::acl

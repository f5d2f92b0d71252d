#include "command/acl/user_versions.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "command/acl/caller.h"
#include "command/acl/permissions.h"
#include "command/qualified_command.h"
#include "state/collection/stored.h"

namespace kvorum::command::acl {
namespace {

constexpr std::string_view kUsersVersionRow = "\xff\xff\xff\xff\xff\xff\xff\xff\xff\xffV";
static_assert(kUsersVersionRow.starts_with(kAfterBodies));

constexpr std::string_view kLoginRevoked = "NOAUTH Authentication required.";
constexpr std::string_view kCheckedTooEarly =
    "TRYAGAIN the users have changed meanwhile; nothing was written, try again";

struct UserVersions {
  uint64_t created = 0;
  uint64_t rules = 0;
};

std::string versions_row(std::string_view name) {
  return std::string(kUsersVersionRow).append(":").append(name);
}

UserVersions versions_of(storage::View& view, std::string_view name) {
  const std::optional<std::string_view> row = view.element(versions_row(name));
  if (!row) return {};
  ByteReader reader(*row);
  return {reader.varint(), reader.varint()};
}

void put_versions(Keyspace& keys, std::string_view name, const UserVersions& versions) {
  std::string value;
  ByteWriter writer(value);
  writer.varint(versions.created);
  writer.varint(versions.rules);
  keys.put_element(versions_row(name), value);
}

// A ring, from feature level 12, of the users that each version has changed:
//   kAfterBodies "V#" version:u8 -> version:varint name:string*
std::string changed_names_row(uint64_t version) {
  return std::string(kUsersVersionRow).append("#").append(1, static_cast<char>(version));
}

void put_changed_names(Keyspace& keys, uint64_t version, const StoredUsers& before,
                       const StoredUsers& after) {
  constexpr size_t kRowBytesMax = 4096;
  StoredUsers changed;
  std::ranges::set_symmetric_difference(before, after, std::inserter(changed, changed.end()));
  std::string row;
  ByteWriter writer(row);
  writer.varint(version);
  for (const auto& [name, user] : changed) writer.string(name);
  if (row.size() <= kRowBytesMax) keys.put_element(changed_names_row(version), row);
}

std::string rules_without_logins(std::string_view stored) {
  return encode({.selectors = decode_user(stored).selectors});
}

// A node appends the commands that it has renamed to all selectors of the permissions for scripts.
// The stored user lacks them. Whatever else all selectors end with was forbidden a moment ago.
void keep_final_denials(User& user, const User& before) {
  const Rules& rules = before.selectors.front().commands;
  for (size_t back = 1; back <= rules.size(); ++back) {
    const std::string& rule = rules[rules.size() - back];
    const auto has_it_there = [&](const Selector& each) {
      return each.commands.size() >= back && each.commands[each.commands.size() - back] == rule;
    };
    if (!rule.starts_with('-') || !std::ranges::all_of(before.selectors, has_it_there)) return;
    for (Selector& selector : user.selectors) selector.commands.push_back(rule);
  }
}

// The command that a logged change of the users stands for, as far as permissions go.
Args client_command_of(std::string_view kind) {
  static constexpr std::string_view kSet[] = {"acl", "setuser", ""};
  static constexpr std::string_view kRemove[] = {"acl", "deluser", ""};
  static constexpr std::string_view kReplace[] = {"acl", "load"};
  static constexpr std::string_view kPassword[] = {"config", "set", "requirepass", ""};
  if (kind == "SET") return kSet;
  if (kind == "REMOVE") return kRemove;
  if (kind == "REPLACE") return kReplace;
  return kind == "PASSWORD" ? Args(kPassword) : Args();
}

std::string refusal_by_rules(const User& user, const CommandTable& table, Args args,
                             const WorkLimits& limits) {
  const CommandSpec& spec = *table.find(args);
  if (has_flag(spec, kFlagOnlyInLog)) {
    Args original = spec.name == "users" ? client_command_of(args[1]) : Args();
    std::array<std::string_view, 3> message;
    if (has_flag(spec, kFlagPublishes)) {
      message = {spec.name.substr(kLoggedPrefix.size()), args[1], args[2]};
      original = message;
    }
    const CommandSpec* const row = original.empty() ? nullptr : table.find(original);
    const bool allowed =
        row != nullptr && !check(user, table, *row, original, {0, limits.databases});
    // Otherwise the member decides, with the new rules and the client's own command.
    return std::string(allowed ? "" : kCheckedTooEarly);
  }
  const std::optional<Denial> denial = check(user, table, spec, shown_command(spec, args),
                                             {split_key(args[0]).database, limits.databases});
  return denial ? "NOPERM " + denial->text(user.name) : std::string();
}

}  // namespace

uint64_t users_version(storage::View& view) {
  const std::optional<std::string_view> row = view.element(kUsersVersionRow);
  return row ? ByteReader(*row).varint() : 0;
}

std::optional<std::vector<std::string>> users_changed_after(storage::View& view, uint64_t version) {
  const uint64_t newest = users_version(view);
  std::vector<std::string> names;
  while (version != newest) {
    ByteReader row(view.element(changed_names_row(++version)).value_or(""));
    if (row.varint() != version) return std::nullopt;
    while (row.ok() && !row.rest().empty()) names.emplace_back(row.string());
  }
  return names;
}

void count_change_of_users(Keyspace& keys, const StoredUsers& before, const StoredUsers& after,
                           bool are_configured) {
  if (!keys.feature_level().has_users_versions() || before == after) return;
  const uint64_t version = raise_users_version(keys);
  if (keys.feature_level().has_user_summaries()) put_changed_names(keys, version, before, after);
  for (const auto& [name, user] : before) {
    const std::string row = versions_row(name);
    if (!after.contains(name) && keys.view().element(row)) keys.erase_element(row);
  }
  for (const auto& [name, user] : after) {
    const auto old = before.find(name);
    if (old == before.end()) {
      put_versions(keys, name, {are_configured ? 0 : version, version});
    } else if (old->second != user &&
               rules_without_logins(old->second) != rules_without_logins(user)) {
      put_versions(keys, name, {versions_of(keys.view(), name).created, version});
    }
  }
}

uint64_t raise_users_version(Keyspace& keys) {
  const uint64_t version = users_version(keys.view()) + 1;
  keys.put_element(kUsersVersionRow, NumberBytes::varint(version));
  return version;
}

SecondCheck check_again(Keyspace& keys, const CommandTable& table, const BatchReader& batch,
                        std::span<const std::vector<std::string_view>> commands) {
  // Its node had not reached the feature level, so the batch does not name its caller.
  if (!batch.users_version()) return {std::string(kCheckedTooEarly)};
  const Caller caller = Caller::decode(batch.caller());
  if (caller.login == Caller::Login::kNode) return {};
  if (caller.user != kDefaultUser && !has_stored_users(keys.view())) return {};
  const UserVersions versions = versions_of(keys.view(), caller.user);
  std::optional<User> user = read_user(keys.view(), caller.user);
  if (!user || versions.created > *batch.users_version() || !caller.may_log_in_as(*user)) {
    return {std::string(kLoginRevoked)};
  }
  if (versions.rules <= *batch.users_version() || user->is_unrestricted()) return {};
  for (const Args args : commands) {
    std::string refusal = refusal_by_rules(*user, table, args, batch.work_limits());
    if (!refusal.empty()) return {std::move(refusal)};
  }
  if (!batch.permissions().empty()) keep_final_denials(*user, decode_user(batch.permissions()));
  return {.script_user = std::make_shared<const User>(std::move(*user))};
}

}  // namespace kvorum::command::acl

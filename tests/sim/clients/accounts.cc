#include "tests/sim/clients/accounts.h"

#include <algorithm>
#include <utility>

#include "command/acl/caller.h"
#include "command/acl/permissions.h"
#include "command/acl/user_versions.h"
#include "tests/sim/clients/writes.h"
#include "tests/sim/cluster/node.h"

namespace kvorum::sim {

namespace acl = command::acl;

namespace {

constexpr std::string_view kGrantedPrefix = "granted:";
constexpr const char* kForbiddenKey = "forbidden";

std::string account_name(size_t account) {
  return fmt::format("user{}", account);
}
std::string password_of(size_t version) {
  return fmt::format("password{}", version);
}
std::string granted_key(size_t version) {
  return fmt::format("{}{}", kGrantedPrefix, version);
}

}  // namespace

const acl::StoredUsers& KnownUsers::refresh(Node& node, storage::View& view, Mutation mutation) {
  const uint64_t version = node.state().shared_version.load();
  if (version == version_) return users_;
  const bool first = !std::exchange(version_, version);
  const uint64_t snapshots = node.store().replacements();
  const bool installed = std::exchange(snapshots_, snapshots) != snapshots;
  if (first || !installed || mutation != Mutation::kMissUsersOfSnapshot) {
    users_ = acl::read_users(view);
    users_version_ = acl::users_version(view);
  }
  return users_;
}

Accounts::Accounts(World& world, const command::CommandTable& table, bool scripts)
    : world_(world), table_(table), scripts_(scripts) {
  for (auto& changes : changes_) changes.push_back({.removes = true, .acknowledged = 0});
}

Task Accounts::draw() {
  return scripts_ && world_.one_in(4) ? trespass() : change(world_.random(kAccounts));
}

// What the server makes of ACL SETUSER and ACL DELUSER.
Task Accounts::change(size_t account) {
  std::vector<Change>& changes = changes_[account];
  const size_t version = changes.size();
  changes.push_back({.removes = world_.one_in(4), .asked = world_.now()});
  Words words = {"users", changes.back().removes ? "REMOVE" : "SET", account_name(account)};
  if (!changes.back().removes) {
    words.insert(words.end(), {"reset", "on", "#" + acl::hash_password(password_of(version)),
                               "~" + granted_key(version), "+get", "+set"});
  }
  return {.commands = {words},
          .answered = [this, &changes,
                       version](const Words&) { changes[version].acknowledged = world_.now(); },
          .refused = [&changes, version] { changes[version].refused = true; }};
}

// Every node must stop this script, although only one of them knows its client.
Task Accounts::trespass() {
  const Result<acl::User> user =
      acl::changed_by({.name = "guest"}, {"on", "~" + granted_key(0), "+@all"}, &table_);
  return {.commands = {{"EVAL", "return redis.call('SET', ARGV[1], 'x')", "0", kForbiddenKey}},
          .may_fail = true,
          .permissions = acl::encode(user.value()),
          .answered = [this](const Words& reply) {
            if (reply[0] == "OK") world_.violated("a script wrote a key that its user may not");
          }};
}

// Half of the logins are recent. The others keep their user, but not the keys of the old version.
std::optional<Task> Accounts::draw_as_user(raft::NodeId node, const KnownUsers& known) {
  const size_t account = world_.random(kAccounts);
  const auto stored = known.users().find(account_name(account));
  if (stored == known.users().end()) return std::nullopt;
  const acl::User user = acl::decode_user(stored->second);
  using Login = acl::Caller::Login;
  const acl::Caller caller =
      world_.one_in(2) ? acl::Caller{Login::kConfirmed, user.name}
                       : acl::Caller{Login::kPassword, user.name, user.password_hashes[0]};
  return Task{.commands = {{"SET", user.selectors[0].keys.some.at(0).text, "x"}},
              .may_fail = true,
              .caller = caller.encode(),
              .users_version = known.users_version(),
              .answered = [this, node, account, users = acl::StoredUsers{*stored},
                           asked = world_.now()](const Words& reply) {
                if (reply[0] == "OK") check(node, users, account, asked);
              }};
}

void Accounts::check_final_state(const Ask& ask) {
  if (ask({"EXISTS", kForbiddenKey})[0] != "0") world_.violated("a forbidden key was written");
}

void Accounts::check_login(raft::NodeId node, const acl::StoredUsers& users, Time asked) {
  check(node, users, world_.random(kAccounts), asked);
}

void Accounts::check_all(raft::NodeId node, const acl::StoredUsers& users) const {
  for (size_t account = 0; account < kAccounts; ++account)
    check(node, users, account, world_.now());
}

void Accounts::check(raft::NodeId node, const acl::StoredUsers& users, size_t account,
                     Time asked) const {
  const std::vector<Change>& changes = changes_[account];
  const auto newest = std::find_if(changes.rbegin(), changes.rend(), [asked](const Change& change) {
    return change.acknowledged && *change.acknowledged < asked;
  });
  const Time replaced_before = newest == changes.rend() ? 0 : newest->asked;
  const auto may_be_current = [replaced_before](const Change& change) {
    return !change.refused && change.acknowledged.value_or(replaced_before) >= replaced_before;
  };
  const auto stored = users.find(account_name(account));
  if (stored == users.end()) {
    const auto explains = [&](const Change& each) { return each.removes && may_be_current(each); };
    if (std::ranges::any_of(changes, explains)) return;
    world_.violated("n{} does not know user {}, which was not removed", node, account);
  }
  const size_t key = stored->second.find(kGrantedPrefix);
  if (key == std::string::npos) world_.violated("n{}: user {} has lost its keys", node, account);
  const size_t version = number_in(stored->second.substr(key + kGrantedPrefix.size()));
  if (version >= changes.size() || !may_be_current(changes[version])) {
    world_.violated("n{} has version {} of user {}, which was replaced or refused", node, version,
                    account);
  }
  check_permissions(node, stored->second, version);
}

void Accounts::check_permissions(raft::NodeId node, std::string_view stored, size_t version) const {
  const acl::User user = acl::decode_user(stored);
  const auto allows = [&](std::string_view command, const std::string& key) {
    const std::string_view args[] = {command, key};
    return !acl::check(user, table_, *table_.find(args), args, {});
  };
  if (!user.accepts(password_of(version)) || !allows("get", granted_key(version))) {
    world_.violated("n{} refuses {} what version {} allows", node, user.name, version);
  }
  if (user.password_hashes.size() != 1 || allows("get", granted_key(version - 1)) ||
      allows("del", granted_key(version))) {
    world_.violated("n{} allows {} more than version {} does", node, user.name, version);
  }
}

}  // namespace kvorum::sim

#include "server/client/users/users.h"

#include <algorithm>

#include "base/feature_level.h"
#include "base/logger.h"
#include "command/acl/permissions.h"
#include "command/acl/user_versions.h"
#include "config/client_ports.h"
#include "etcd/errors.h"
#include "etcd/tokens.h"
#include "net/connection.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/connection_drain.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/introspection/client_lines.h"
#include "server/client/loops.h"
#include "server/client/users/affected_requests.h"
#include "server/client/users/renamed_commands.h"
#include "server/peer_services.h"
#include "server/reads/read_rules.h"
#include "server/session/authentication.h"
#include "server/session/certified_users.h"
#include "server/settings/option_settings.h"
#include "server/watch/watch_channel.h"

namespace kvorum::server {

namespace acl = command::acl;

namespace {

// For a script that changes the password to reach the next member.
constexpr UnixMillis kNextMemberMs = 10'000;

using Login = acl::Caller::Login;

bool has_cluster(const Config& config, const NodeServices& node) {
  return node.state.has_peers.load() || !config.raft.join.empty();
}

// Configured rules that protect the default user replace `requirepass`, so they override `nopass`
// in its place. They always do on a member, which does not apply them to the cluster.
void add_configured_protection(acl::User& user, const Config& config, const NodeServices& node) {
  const bool overrides =
      config.redis.ignores_requirepass || (config.redis.names_users && has_cluster(config, node));
  const auto configured = node.initial_users.find(acl::kDefaultUser);
  if (!user.any_password || !overrides || configured == node.initial_users.end()) return;
  acl::User wanted = acl::decode_user(configured->second);
  user.enabled &= wanted.enabled;
  user.any_password = wanted.any_password;
  user.password_hashes = std::move(wanted.password_hashes);
}

bool see_the_same(const Account& one, const Account& other) {
  return acl::covers(one.readable, other.readable) && acl::covers(other.readable, one.readable);
}

// For PortPolicy::Login::kPassword. It may see no key.
std::shared_ptr<const Account> make_port_account(const Config& config, std::string_view password) {
  auto account = std::make_shared<Account>();
  account->user = acl::open_user();
  add_passwords(account->user,
                hashes_of_secret(config, "sentinel.password", std::string(password)));
  return account;
}

}  // namespace

// Following the replicated state

void Users::refresh() {
  const bool joining = loop_.node.state.joining();
  const uint64_t version = loop_.node.state.shared_version.load();
  if (version_) logins_.follow(*version_);
  const ReportForm reported = loop_.node.settings_progress.reported.load();
  const bool shares = loop_.feature_level().is_served() && !joining;
  if (version == version_ && joining == preliminary_ && reported == reported_ &&
      shares == shares_password_ && loop_.config().server.requirepass == requirepass_) {
    return;
  }
  // Then the accounts are made of the stored users alone, and only what has changed is read.
  const bool follows_state = reported_ == ReportForm::kOneCommand && !preliminary_ && !joining &&
                             shares && shares_password_;
  const uint64_t known_version = users_version_;
  std::optional<std::vector<std::string>> changed;
  acl::StoredUsers stored;
  acl::SharedPassword password;
  command::Settings pending;
  parts_.reader.look_at_shared([&](storage::View& view) {
    if (follows_state) changed = acl::users_changed_after(view, known_version);
    stored = changed ? acl::read_users(
                           view, std::vector<std::string_view>(changed->begin(), changed->end()))
                     : acl::read_users(view);
    password = acl::SharedPassword::read(view);
    pending = parts_.cluster.settings().pending(view);
    users_version_ = acl::users_version(view);
  });
  const bool by_cluster = std::exchange(version_, version) != version || joining != preliminary_;
  reported_ = reported;
  shares_password_ = shares;
  requirepass_ = loop_.config().server.requirepass;
  const bool has_only_own = stored.empty() && reported != ReportForm::kOneCommand;
  stored =
      has_only_own ? loop_.node.initial_users : command::changed_users(std::move(stored), pending);
  follow_password(std::move(password), pending, acl::needs_no_login(stored));
  stored.emplace(acl::kDefaultUser, acl::encode(acl::open_user()));
  if (!changed) {
    changed.emplace();
    for (const auto& [name, user] : stored_) changed->push_back(name);
  }
  update_accounts(*changed, std::move(stored));
  const Account& stranger = *find(acl::kDefaultUser);
  if (loop_.number == 0) {
    loop_.node.peers.set_users_required(!stranger.is_open() || stranger.restricted() != nullptr ||
                                        clients_need_certificates(loop_.config()));
    if (!joining) loop_.node.peers.note_users_known();
  }
  writes_.set_users_version(users_version_);
  update_sessions(by_cluster);
  logins_.follow(version);
  preliminary_ = joining;
}

void Users::update_accounts(const std::vector<std::string>& outdated, acl::StoredUsers current) {
  for (const std::string& name : outdated) {
    if (current.contains(name)) continue;
    accounts_.erase(name);
    stored_.erase(name);
  }
  for (auto& [name, user] : current) {
    std::string& known = stored_[name];
    if (name == acl::kDefaultUser || known != user) accounts_[name] = make_account(user);
    known = std::move(user);
  }
}

void Users::follow_password(acl::SharedPassword stored, const command::Settings& pending,
                            bool is_open) {
  const bool had_password = !(accounts_.empty() ? stored : password_).hashes().empty();
  password_ = std::move(stored);
  if (const auto edited = pending.find(command::setting::kPassword); edited != pending.end()) {
    password_.set(command::password_hashes_of(edited->second), 0);
  }
  if (loop_.number == 0 && shares_password_ && is_open && had_password &&
      password_.hashes().empty()) {
    log_warning("the password of requirepass is removed, so clients need no login any more");
  }
}

// While they are not shared, they follow a CONFIG SET at once.
acl::PasswordHashes Users::password_hashes() const {
  return shares_password_ ? password_.hashes()
                          : hashes_of_requirepass(*loop_.node.settings.snapshot());
}

bool Users::has_other_password() const {
  const acl::PasswordHashes& hashes = password_.hashes();
  return shares_password_ && !hashes.empty() &&
         std::ranges::count(hashes, acl::hash_password(requirepass_)) == 0;
}

std::shared_ptr<const Account> Users::make_account(std::string_view stored) const {
  auto account = std::make_shared<Account>();
  acl::User& user = account->user = acl::decode_user(stored);
  account->readable = acl::readable_keys(user, loop_.node.table);
  acl::User in_scripts{.name = user.name, .enabled = true, .selectors = user.selectors};
  for (const std::string& rule : rules_against_renamed(loop_.config().redis, loop_.node.table)) {
    for (acl::Selector& selector : in_scripts.selectors) selector.commands.push_back(rule);
  }
  if (!in_scripts.is_unrestricted()) {
    account->permissions = acl::encode(in_scripts);
    account->script_user = std::move(in_scripts);
  }
  account->caller = acl::Caller{Login::kConfirmed, user.name}.encode();
  account->open_caller = acl::Caller{Login::kOpen, user.name}.encode();
  apply_options(user);
  return account;
}

void Users::apply_options(acl::User& user) const {
  if (user.name != acl::kDefaultUser) return;
  const acl::PasswordHashes hashes = password_hashes();
  // A node's configured users add no password to the cluster's.
  if (hashes.empty() || !shares_password_) {
    add_configured_protection(user, loop_.config(), loop_.node);
  }
  add_passwords(user, hashes);
}

acl::User Users::current(std::string_view name) const {
  const auto found = stored_.find(name);
  if (found == stored_.end()) return {.name = std::string(name)};
  acl::User user = acl::decode_user(found->second);
  apply_options(user);
  return user;
}

bool Users::are_shared() const {
  return has_cluster(loop_.config(), loop_.node);
}

void Users::update_sessions(bool by_cluster) {
  std::map<std::shared_ptr<const Account>, bool> has_lost;
  // Most sessions have the same account as the one before them.
  std::shared_ptr<const Account> unchanged;
  loop_.sessions.for_each([&](Session& session) {
    if (session.account == unchanged || session.port->login != PortPolicy::Login::kUsers) return;
    const std::shared_ptr<const Account> before = session.account;
    std::shared_ptr<const Account> now = find(before->user.name);
    if (now == before) {
      unchanged = before;
      return;
    }
    if (now != nullptr && now->user.created != before->user.created) now = nullptr;
    const bool revoked = by_cluster && now != nullptr && logins_.is_revoked(session, now->user);
    if (revoked && !outlasts_its_login(session)) now = nullptr;
    if (revoked) forget_login(session);
    session.account = now != nullptr ? now : std::make_shared<const Account>();
    const auto [lost, first] = has_lost.emplace(before, true);
    if (first && now != nullptr)
      lost->second = !acl::covers(now->user, before->user, loop_.node.table);
    const bool lapsed =
        has_lapsed_login(session) && (session.subscribed() || session.requests.is_blocked());
    if (lapsed) forget_login(session);
    const bool intruded =
        (revoked || lapsed || session.login.provisional) && must_authenticate(session);
    renew_states(session, *before);
    const bool outdated = session.login.listing != LoginState::Listing::kNone &&
                          !see_the_same(*session.account, *before);
    if (outdated) session.login.listing = LoginState::Listing::kOutdated;
    const bool continues_copy =
        outdated && !covers_watched_keys(session, *before, *session.account, loop_.node.table);
    if (!lost->second && !intruded && !continues_copy) return;
    const auto may_run = [&](const command::CommandSpec& spec, command::Args args,
                             uint32_t database) { return !check(session, spec, args, database); };
    if (intruded || !may_finish_transaction(session, may_run, loop_.config().server.databases)) {
      session.transaction.broken |= session.transaction.open;
    }
    const bool stays = now != nullptr && !continues_copy && may_keep_listening(session, *before);
    if (stays) {
      if (intruded || !may_stay_blocked(session, may_run))
        parts_.scheduler.cancel(session, Cancel::kPermissionsLost);
    } else if (session.requests.is_held_up() && !session.requests.is_blocked()) {
      session.closing = true;  // it may be waiting for the reply to this very change
    } else {
      parts_.connection_drain.expel(session);
    }
  });
}

// A client that was told that its login is right must be closed, unless a member with the newest
// users would have told it the same (tolerates).
bool Users::outlasts_its_login(const Session& session) const {
  const acl::Caller caller = acl::Caller::decode(session.login.recent->caller);
  return caller.login == Login::kOpen ||
         (caller.login == Login::kPassword && is_just_replaced(caller.user, caller.password_hash));
}

bool Users::is_just_replaced(std::string_view name, std::string_view password_hash) const {
  const UnixMillis now = parts_.reader.now(loop_.now());
  return name == acl::kDefaultUser && find(name)->user.enabled && has_other_password() &&
         password_.was_replaced(password_hash, now - std::min(now, kNextMemberMs));
}

void Users::renew_states(Session& session, const Account& before) {
  if (session.watcher.all.empty() || see_the_same(*session.account, before)) return;
  parts_.subscribers.feed().start_over(session);
}

bool Users::may_keep_listening(const Session& session, const Account& before) const {
  const bool sees_less = !acl::covers(session.account->readable, before.readable);
  const auto allowed = [&](std::string_view command, std::string_view name, uint32_t database) {
    const std::string_view args[] = {command, name};
    return is_admitted(session) &&
           !check(session, *loop_.node.table.find_name(command), args, database);
  };
  const auto all_allowed = [&](std::string_view command,
                               const SessionSubscriptions::ByName& subscriptions) {
    return std::ranges::all_of(subscriptions, [&](const auto& each) {
      return allowed(command, each.first, command::split_key(each.second.target).database);
    });
  };
  const bool loses_copies =
      sees_less && (session.tracking != nullptr ||
                    !covers_watched_keys(session, *session.account, before, loop_.node.table));
  return !loses_copies && (!session.monitor || allowed("monitor", {}, 0)) &&
         all_allowed("subscribe", session.subscriptions.channels) &&
         all_allowed("psubscribe", session.subscriptions.patterns) &&
         all_allowed("ssubscribe", session.subscriptions.shard_channels);
}

// Logging in

std::shared_ptr<const Account> Users::find(std::string_view name) const {
  const auto found = accounts_.find(name);
  return found == accounts_.end() ? nullptr : found->second;
}

bool Users::are_protected(const Session& session) const {
  if (uses_port_password(session)) return !session.account->is_open();
  return accounts_.size() > 1 || !find(acl::kDefaultUser)->is_open();
}

bool Users::are_outdated() const {
  return loop_.node.state.users.leaders_version.load(std::memory_order_relaxed) > users_version_;
}

void Users::admit(Session& session) {
  if (session.port->login == PortPolicy::Login::kNone) {
    session.account = make_account(acl::encode(acl::open_user()));
    session.login.authenticated = true;
    return;
  }
  if (uses_port_password(session)) {
    std::shared_ptr<const Account>& account = port_accounts_[session.port];
    if (account == nullptr) account = make_port_account(loop_.config(), session.port->password);
    session.account = account;
    session.login.authenticated = false;
    return;
  }
  session.account = find(acl::kDefaultUser);
  session.login.authenticated = session.login.let_in = session.login.certificate_pending = false;
  session.login.provisional = true;
  session.login.password_hash.clear();
  session.login.recent.reset();
  confirm(session);
  if (session.account->is_open()) logins_.note(session, {Login::kOpen, acl::kDefaultUser});
}

void Users::confirm(Session& session) {
  const bool settles = session.login.provisional && knows_the_cluster(loop_.node.state);
  refresh();
  logins_.confirm(session);
  if (session.login.certificate_pending) try_certificate(session);
  if (settles) {
    session.login.provisional = false;
    // A link of the etcd port also carries the calls of clients that connect later.
    session.login.authenticated |= session.account->is_open() && !session.port->relays_etcd;
  }
  session.login.let_in |= !session.login.provisional && session.account->is_open();
}

void Users::try_certificate(Session& session) {
  if (session.connection->handshaking()) return;
  const std::vector<std::string> names = certified_users(*session.connection, loop_.config());
  session.login.certificate_pending = !names.empty();
  for (const std::string& name : names) {
    std::shared_ptr<const Account> account = find(name);
    if (account == nullptr || !account->user.enabled) continue;
    session.login.provisional = false;
    session.transaction.broken |= session.transaction.open;
    logins_.note(session, {Login::kCertificate, name});
    return switch_account(session, std::move(account));
  }
}

void Users::give_up_certificate(Session& session) {
  confirm(session);
  if (!std::exchange(session.login.certificate_pending, false)) return;
  const std::vector<std::string> names = certified_users(*session.connection, loop_.config());
  if (!names.empty()) note_denial(session, names.front(), {acl::Denial::Reason::kCertificate, ""});
}

std::string Users::hash_of_login(const Session& session, std::string_view name,
                                 std::string_view secret) const {
  if (!session.port->relays_etcd) return acl::hash_password(secret);
  const std::shared_ptr<const Account> account = find(name);
  std::vector<std::string> hashes;
  if (account != nullptr) hashes = account->user.password_hashes;
  // No password has this hash. It makes an unknown name take as long as a wrong token.
  constexpr std::string_view kNoHash = "none";
  if (hashes.empty()) hashes.emplace_back(kNoHash);
  const auto found = std::ranges::find_if(
      hashes, [secret](const std::string& hash) { return etcd::token_has_password(secret, hash); });
  return found != hashes.end() ? *found : std::string(kNoHash);
}

// An unknown name takes as long as a wrong password.
bool Users::is_right(const Session& session, std::string_view name,
                     std::string_view password) const {
  if (uses_port_password(session)) return session.account->user.accepts(password);
  const std::shared_ptr<const Account> account = find(name);
  if (session.port->relays_etcd) {
    const std::string hash = hash_of_login(session, name, password);
    return account != nullptr &&
           acl::Caller{Login::kPassword, name, hash}.may_log_in_as(account->user);
  }
  if (account == nullptr) return acl::User().accepts(password);
  // The node's own clients come with its option.
  if (session.port->of_node && name == acl::kDefaultUser && has_other_password() &&
      password == requirepass_) {
    return account->user.enabled;
  }
  return account->user.accepts(password);
}

bool Users::tolerates(const Session& session, std::string_view name,
                      std::string_view password) const {
  return !uses_port_password(session) && must_authenticate(session) &&
         is_just_replaced(name, acl::hash_password(password)) && !is_right(session, name, password);
}

bool Users::logs_in_by_setting(const Session& session, const command::CommandSpec& spec,
                               command::Args args) const {
  return must_authenticate(session) && args.size() == 4 && !session.transaction.open &&
         has_other_password() && sets_setting(spec, args, command::setting::kPassword);
}

bool Users::log_in(Session& session, std::string_view name, std::string_view password) {
  if (!is_right(session, name, password)) {
    note_denial(session, name, {acl::Denial::Reason::kLogin, "AUTH"});
    return false;
  }
  if (uses_port_password(session)) {
    session.login.authenticated = true;
    session.parser.set_authenticated(true);
    return true;
  }
  std::shared_ptr<const Account> account = find(name);
  // That `default` accepts any password may be outdated.
  if (!account->is_open() || name != acl::kDefaultUser) session.login.provisional = false;
  const std::string hash = hash_of_login(session, name, password);
  if (session.port->relays_http || session.port->relays_etcd) session.login.password_hash = hash;
  logins_.note(session, session.port->of_node ? acl::Caller{Login::kCertificate, name}
                                              : acl::Caller{Login::kPassword, name, hash});
  switch_account(session, std::move(account));
  return true;
}

void Users::switch_account(Session& session, std::shared_ptr<const Account> account) {
  const std::shared_ptr<const Account> before = std::exchange(session.account, std::move(account));
  session.login.certificate_pending = false;
  session.login.authenticated = !session.login.provisional;
  session.parser.set_authenticated(true);
  renew_states(session, *before);
  // Otherwise it would escape a revocation for the previous user.
  if (session.subscribed() || session.monitor)
    session.closing |= !may_keep_listening(session, *before);
}

// Clients give up after WRONGPASS, but the cluster may have this user.
std::string_view Users::login_refusal(const Session& session) const {
  static const std::string kNoLogins = etcd::error_reply(etcd::Fault::kNoAuth);
  if (preliminary_ && !uses_port_password(session)) return replica::kStillJoining;
  return session.port->relays_etcd && !are_protected(session) ? kNoLogins : kWrongPassword;
}

// Permissions

std::optional<acl::Denial> Users::check(const Session& session, const command::CommandSpec& spec,
                                        command::Args args, uint32_t database) const {
  const acl::User* user = session.account->restricted();
  if (user == nullptr) return std::nullopt;
  // Low databases that the option hides may still have keys.
  const uint32_t databases = std::max(loop_.config().server.databases, command::kLowDatabases);
  std::optional<acl::Denial> denial =
      acl::check(*user, loop_.node.table, spec, args, {database, databases});
  const bool by_pattern = spec.role == command::Role::kPatternSubscribe;
  if (denial || !may_watch(spec)) return denial;
  const bool has_database = std::ranges::any_of(user->selectors, [database](const auto& selector) {
    return selector.allows_database(database);
  });
  for (std::string_view name : args.subspan(1)) {
    if (!is_watch_channel(name)) continue;
    if (!has_database) return acl::Denial{acl::Denial::Reason::kDatabase, std::string(spec.name)};
    if (by_pattern) continue;
    const Result<WatchChannel> watch = parse_watch_channel(name);
    if (watch && !may_see(session, command::qualify(database, watch->target))) {
      return acl::Denial{acl::Denial::Reason::kKey, std::string(watch->target)};
    }
  }
  return std::nullopt;
}

void Users::note_denial(const Session& session, std::string_view user, const acl::Denial& denial,
                        std::string_view context) {
  constexpr std::string_view kReasons[] = {"database", "command", "key",     "channel",
                                           "key",      "auth",    "tls-cert"};
  constexpr size_t kBytesMax = 1024;
  constexpr size_t kQueuedMax = 10'000;
  ++loop_.stats.denials[kReasons[static_cast<size_t>(denial.reason)]];
  if (denials_queued_.load() >= kQueuedMax) return;
  if (context.empty()) context = session.transaction.open ? "multi" : "toplevel";
  const std::string client = client_line(session, loop_.now(), {});
  AclLog::Entry entry{kReasons[static_cast<size_t>(denial.reason)],
                      context,
                      denial.object.substr(0, kBytesMax),
                      std::string(user.substr(0, kBytesMax)),
                      client.substr(0, std::min(kBytesMax, client.size() - 1)),
                      loop_.node.clock.wall_ms()};
  denials_queued_.fetch_add(1);
  auto add = [this, entry = std::move(entry)](LoopContext& first) {
    denials_queued_.fetch_sub(1);
    first.node.diagnostics.acl_log().add(entry, first.config().acl.log_max_entries);
  };
  loop_.number == 0 ? add(loop_) : loop_.loops.post_to<LoopContext>(0, std::move(add));
}

// Looking after

void Users::tick() {
  refresh();
  // CONFIG SET may have changed that, although the users are the same.
  if (loop_.number == 0 && clients_need_certificates(loop_.config()))
    loop_.node.peers.set_users_required(true);
}

}  // namespace kvorum::server

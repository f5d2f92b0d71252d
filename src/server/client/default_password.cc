#include "server/client/default_password.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "command/acl/user.h"
#include "config/options.h"
#include "config/secrets.h"

namespace kvorum::server {

namespace acl = command::acl;

namespace {

constexpr std::string_view kPasswordOption = "requirepass";
// For a script to reach the next member.
constexpr UnixMillis kNextMemberMs = 10'000;

acl::PasswordHashes hashes_of_option(const Config& config) {
  return hashes_of_secret(config, "server.requirepass", config.server.requirepass);
}

}  // namespace

bool is_password_option(std::string_view name) {
  return config::find_config_name(name) == config::find_config_name(kPasswordOption);
}

std::optional<std::string_view> password_set_by(const command::CommandSpec& spec,
                                                command::Args args) {
  if (spec.role != command::Role::kSetsOptions) return std::nullopt;
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (is_password_option(args[i])) return args[i + 1];
  }
  return std::nullopt;
}

acl::PasswordHashes hashes_of_secret(const Config& config, const std::string& path,
                                     const std::string& secret) {
  if (secret.empty()) return {};
  acl::PasswordHashes hashes{acl::hash_password(secret)};
  for (const std::string& spelling : config::accepted_secrets(config, path, secret)) {
    if (spelling != secret) hashes.push_back(acl::hash_password(spelling));
  }
  return hashes;
}

DefaultPassword::DefaultPassword(NodeServices& node, bool warns) : node_(node), warns_(warns) {
  const std::shared_ptr<const Config> config = node.settings.snapshot();
  report_ = {.node = node.identity.node.value(),
             .run = node.identity.run | 1,
             .joins = !config->raft.join.empty(),
             .option = hashes_of_option(*config)};
  if (!report_.option.empty()) report_.started = report_.option.front();
}

bool DefaultPassword::is_outdated(const Config& config) const {
  return config.server.requirepass != option_ ||
         node_.state.feature_level.load().has_shared_password() != level_shares_ ||
         node_.state.feature_level.load().has_lasting_password() != level_keeps_;
}

void DefaultPassword::follow(acl::SharedPassword stored, const raft::Configuration& cluster,
                             bool is_open, bool joining) {
  level_shares_ = node_.state.feature_level.load().has_shared_password();
  level_keeps_ = node_.state.feature_level.load().has_lasting_password();
  shared_ = (level_shares_ || cluster.level.has_shared_password()) && !joining;
  adopt_requested(stored);
  const std::shared_ptr<const Config> config = node_.settings.snapshot();
  option_ = config->server.requirepass;
  report_.option = hashes_of_option(*config);
  // As in Redis, a single node's rules for the default user replace the option that it was given.
  const bool is_replaced = config->redis.ignores_requirepass && cluster.members.size() == 1;
  report_.wanted = is_replaced ? std::optional(acl::PasswordHashes()) : std::nullopt;
  const bool was_due =
      std::exchange(report_due_, shared_ && stored.awaits(report_, cluster, is_open));
  const bool starts = report_due_ && !was_due;
  const bool had_password = !(starts ? stored : password_).hashes().empty();
  password_ = std::move(stored);
  // An edited option applies from the start, also without a leader.
  if (report_due_) password_.hear(report_, cluster, is_open, 0);
  const bool opens = shared_ && is_open && had_password && password_.hashes().empty() &&
                     !config->redis.protects_default_user;
  if (warns_ && opens) {
    log_warning("the password of requirepass is removed, so clients need no login any more");
  }
  if (report_due_) return;
  const bool ignored = hashes().empty() ? !option_.empty() : differs_from_option();
  if (was_due && ignored && warns_ && !std::exchange(has_told_of_option_, true)) {
    log_warning(
        "this node's server.requirepass differs from the cluster's, which applies instead. Correct "
        "the option, or change the cluster's password with CONFIG SET requirepass");
  }
}

// Only now, because CONFIG REWRITE must not save a password that the cluster has refused.
void DefaultPassword::adopt_requested(const acl::SharedPassword& stored) {
  if (!requested_) return;
  const acl::PasswordHashes& hashes = stored.hashes();
  if (requested_->empty() ? !hashes.empty()
                          : hashes != acl::PasswordHashes{acl::hash_password(*requested_)}) {
    return;
  }
  const RuntimeSettings::Pair pair{kPasswordOption, *requested_};
  if (const Status set = node_.settings.set({&pair, 1}); !set) {
    log_warning("the cluster's password is not this node's option: {}", set.error().message);
  }
  requested_.reset();
}

acl::PasswordHashes DefaultPassword::hashes() const {
  return shared_ ? password_.hashes() : hashes_of_option(*node_.settings.snapshot());
}

bool DefaultPassword::differs_from_option() const {
  const acl::PasswordHashes& hashes = password_.hashes();
  return shared_ && !hashes.empty() &&
         (report_.option.empty() || std::ranges::count(hashes, report_.option.front()) == 0);
}

bool DefaultPassword::stands_in(std::string_view password) const {
  return differs_from_option() && password == option_;
}

bool DefaultPassword::was_just_replaced(std::string_view hash, UnixMillis now) const {
  return differs_from_option() && password_.was_replaced(hash, now - std::min(now, kNextMemberMs));
}

std::string DefaultPassword::due_report() const {
  return report_due_ ? acl::encode(report_) : std::string();
}

std::string DefaultPassword::request(std::string_view password) {
  requested_ = password;
  acl::PasswordReport report = report_;
  report.wanted.emplace();
  if (!password.empty()) report.wanted->push_back(acl::hash_password(password));
  return acl::encode(report);
}

}  // namespace kvorum::server

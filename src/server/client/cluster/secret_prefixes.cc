#include "server/client/cluster/secret_prefixes.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "config/options.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/loops.h"
#include "server/client/read_rules.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kSecretsOption = "watch.history.secret_prefixes";

std::vector<std::string> secret_prefixes_of(const Config& config) {
  std::vector<std::string> prefixes = config.watch.history.secret_prefixes;
  for (std::string& prefix : prefixes) {
    if (prefix.ends_with('*')) prefix.pop_back();
  }
  return prefixes;
}

std::vector<std::string> secrets_command(const char* how,
                                         const std::vector<std::string>& prefixes) {
  std::vector<std::string> words{"secretprefixes", how};
  words.insert(words.end(), prefixes.begin(), prefixes.end());
  return words;
}

}  // namespace

bool sets_secret_prefixes(const command::CommandSpec& spec, command::Args args) {
  if (spec.role != command::Role::kSetsOptions) return false;
  for (size_t i = 2; i + 1 < args.size(); i += 2) {
    if (config::find_config_name(args[i]) == config::find_config_name(kSecretsOption)) return true;
  }
  return false;
}

SecretPrefixes::SecretPrefixes(ClusterParts& loop)
    : loop_(loop), undeclared_(secret_prefixes_of(loop.context.config())) {}

void SecretPrefixes::send_undeclared() {
  const replica::NodeState& state = loop_.context.node.state;
  if (is_in_flight_ || state.loading.active() || state.read_only.load()) return;
  if (!state.feature_level.load().has_secret_prefixes()) {
    if (loop_.context.number != 0 || !knows_the_cluster(loop_.context.node.state) ||
        state.joining())
      return;
    if (std::exchange(has_warned_, true)) return;
    return log_warning("{} applies from feature level {} on: until then, all values are recorded",
                       kSecretsOption, kSecretPrefixes);
  }
  is_in_flight_ = true;
  loop_.cluster.writes().send(secrets_command("ADD", undeclared_), [this](std::string_view reply) {
    is_in_flight_ = false;
    if (reply.starts_with('-')) return;
    undeclared_.clear();
    show();
  });
}

void SecretPrefixes::follow(std::vector<std::string> stored) {
  if (stored == stored_) return;
  // Events that the applier has dropped may make a loop read a whole batch from the history.
  command::KeyInterest& interest = loop_.context.node.state.interest;
  if (stored_.empty()) interest.add_all_names();
  if (stored.empty()) interest.remove_all_names();
  stored_ = std::move(stored);
  show();
}

// For CONFIG GET. Only one loop does this, so an older list never replaces a newer one.
void SecretPrefixes::show() const {
  if (loop_.context.number != 0 || !undeclared_.empty()) return;
  if (secret_prefixes_of(loop_.context.config()) == stored_) return;
  std::string text;
  for (const std::string& prefix : stored_) {
    text.append(prefix).append(prefix.empty() ? "* " : " ");
  }
  const RuntimeSettings::Pair pair{kSecretsOption, text};
  if (const Status set = loop_.context.node.settings.set({&pair, 1}); !set) {
    log_warning("CONFIG GET does not show the cluster's {}: {}", kSecretsOption,
                set.error().message);
  }
}

Result<std::vector<std::string>> SecretPrefixes::wanted_by(
    const Session& session, std::span<const RuntimeSettings::Pair> pairs) const {
  const NodeServices& node = loop_.context.node;
  // The transaction's writes are logged first.
  if (session.running) return fail("ERR set {} outside of a transaction", kSecretsOption);
  RuntimeSettings tried(*node.settings.snapshot());
  if (Status valid = tried.set(pairs); !valid) return tl::unexpected(valid.error());
  if (node.state.loading.active()) {
    return fail(
        "{}", node.state.loading.refusal(node.state.applied_index.load(), node.clock.monotonic()));
  }
  if (const FeatureLevel level = node.state.feature_level.load(); !level.has_secret_prefixes()) {
    return fail(
        "ERR {} needs feature level {}, and the cluster is at {}: upgrade every member first",
        kSecretsOption, kSecretPrefixes, level);
  }
  return secret_prefixes_of(*tried.snapshot());
}

void SecretPrefixes::replace(const Session& session, const std::vector<std::string>& prefixes,
                             std::function<void(std::string reply)> done) {
  const auto answer = [this, then = std::move(done)](std::string_view reply) {
    loop_.context.loops.post_to<ClusterParts>(
        0, [then, text = std::string(reply)](ClusterParts& first) {
          first.cluster.refresh();
          first.cluster.secrets().show();
          then(text);
        });
  };
  loop_.cluster.writes().send(secrets_command("SET", prefixes), answer, caller_of(session));
}

}  // namespace kvorum::server

// CONFIG GET, SET, RESETSTAT, REWRITE.

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/options.h"
#include "server/client/applied_users.h"
#include "server/client/auditing.h"
#include "server/client/client_context.h"
#include "server/client/client_loop.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/configured_users.h"
#include "server/client/disk_admission.h"
#include "server/client/loop_group.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void config_get(ClientContext& client, Args args) {
  auto found = client.node().settings.get(args.subspan(2));
  client.loop().cluster().cache_settings().show(found);
  client.reply().map(found.size());
  for (const auto& [name, value] : found) {
    client.reply().bulk(name);
    client.reply().bulk(value);
  }
}

void write_status(const Status& status, resp::ReplyWriter& reply) {
  status ? reply.ok() : reply.error(status.error().message);
}

void audit_option(ClientContext& client, Args args, std::string_view name, const Status& status) {
  const AuditedCommand audited(client.node(), client.session(), command::AuditRecord::Type::kOption,
                               args, name);
  status ? audited.note("changed") : audited.note_error(status.error().message);
}

// Sets all options but a password that the cluster shares, which is only checked.
Status set_own_options(ClientContext& client, std::vector<RuntimeSettings::Pair> pairs,
                       std::optional<std::string_view> password) {
  const NodeServices& node = client.node();
  if (!password) return node.settings.set(pairs);
  const Users& users = client.loop().users();
  if (Status holds = users.check_requirepass(*password); !holds) return holds;
  // The rest of the log may raise the feature level.
  if (node.state.loading.active()) {
    return fail(
        "{}", node.state.loading.refusal(node.state.applied_index.load(), node.clock.monotonic()));
  }
  if (!users.shares_password()) return node.settings.set(pairs);
  if (Status valid = RuntimeSettings(*node.settings.snapshot()).set(pairs); !valid) return valid;
  if (node.state.refuses_writes()) return fail("{}", why_writes_are_refused(node.state));
  std::erase_if(pairs, [](const auto& pair) { return is_password_option(pair.first); });
  return node.settings.set(pairs);
}

// Of several writes for one command, the reply of the last stands for all.
std::function<void(std::string)> reply_if_last(ClientContext& client, bool is_last) {
  if (!is_last) return [](const std::string& /*reply*/) {};
  return [responder = client.reply_later()](std::string reply) {
    responder.complete(std::move(reply));
  };
}

void config_set(ClientContext& client, Args args) {
  if (args.size() % 2 != 0) return client.reply().error("ERR syntax error");
  Users& users = client.loop().users();
  const CommandSpec& spec = *client.node().table.find(args);
  if (users.logs_in_by_setting(client.session(), spec, args) &&
      !users.log_in(client.session(), command::acl::kDefaultUser, args.back())) {
    return client.reply().error(kLoginRequired);
  }
  std::vector<RuntimeSettings::Pair> pairs;
  for (size_t i = 2; i < args.size(); i += 2) pairs.emplace_back(args[i], args[i + 1]);
  const std::optional<std::string_view> password = password_set_by(spec, args);
  SecretPrefixes& secrets = client.loop().cluster().secrets();
  const bool sets_secrets = sets_secret_prefixes(spec, args);
  const auto prefixes =
      sets_secrets ? secrets.wanted_by(client.session(), pairs) : std::vector<std::string>();
  CacheSettings& caches = client.loop().cluster().cache_settings();
  const auto cache_options = caches.wanted_by(pairs);
  const Status status = prefixes.and_then([&](const auto& /*prefixes*/) {
    return cache_options.and_then(
        [&](const auto& /*options*/) { return set_own_options(client, pairs, password); });
  });
  std::set<const config::Option*> audited;
  for (const auto& [name, value] : pairs) {
    // An unknown name may be a misplaced secret.
    const config::Option* option = client.node().audit ? config::find_config_name(name) : nullptr;
    if (option == nullptr || !audited.insert(option).second) break;
    audit_option(client, args, option->config_name, status);
  }
  const bool shares_option = status && sets_shared_option(spec, args);
  const bool shares_password = status && password && users.shares_password();
  if (status && *cache_options) {
    const bool is_last = !sets_secrets && !shares_option && !shares_password;
    caches.change(client.session(), **cache_options, reply_if_last(client, is_last));
    if (is_last) return;
  }
  if (status && sets_secrets) {
    const bool is_last = !shares_option && !shares_password;
    secrets.replace(client.session(), *prefixes, reply_if_last(client, is_last));
    if (is_last) return;
  }
  if (shares_password) {
    if (shares_option) client.loop().cluster().options().share_unanswered(client.session(), args);
    return users.change_password(client, *password);
  }
  if (shares_option) return client.loop().cluster().options().share(client, args);
  write_status(status, client.reply());
}

// While `requirepass` is set, the default user gets no new line. It keeps an old one only with
// `nopass`, because any other would replace `requirepass` at the next start.
config::UserLines current_user_lines(const Users& users, const Config& config) {
  namespace acl = command::acl;
  const bool has_requirepass = !config.server.requirepass.empty();
  const auto is_nopass = [](const std::string& rule) { return same_word(rule, "nopass"); };
  config::UserLines lines;
  for (const auto& line : config.redis.users) {
    if (has_requirepass && line.front() == acl::kDefaultUser &&
        std::ranges::any_of(line, is_nopass))
      lines.push_back(line);
  }
  for (const auto& [name, stored] : users.stored()) {
    acl::Rules words = users.current(name).rules();
    if (name == acl::kDefaultUser && (has_requirepass || words == acl::open_user().rules()))
      continue;
    words.insert(words.begin(), name);
    lines.push_back(std::move(words));
  }
  return lines;
}

// As in Redis, a redis.conf also gets the users, unless they have a file of their own. A member's
// lines stay, because they may have edits that wait for ACL LOAD.
Status rewrite_options(ClientContext& client) {
  const NodeServices& node = client.node();
  const Users& users = client.loop().users();
  Config config = *node.settings.snapshot();
  const bool writes_users = config.redis.has_conf && config.acl.file.empty() &&
                            users.knows_the_cluster() && !users.are_shared();
  if (!writes_users) return node.settings.rewrite();
  config.redis.users = current_user_lines(users, config);
  if (const auto readable = read_configured_users(config, node.table); !readable) {
    return fail("ERR Rewriting config file: a start would refuse {}", readable.error().message);
  }
  if (Status written = node.settings.rewrite(config.redis.users); !written) return written;
  const Status noted = note_written_users(node.settings, node.table);
  return noted ? ok() : fail("ERR {}", noted.error().message);
}

void config_rewrite(ClientContext& client, Args args) {
  const Status status = rewrite_options(client);
  audit_option(client, args, {}, status);
  write_status(status, client.reply());
}

void config_resetstat(ClientContext& client, Args) {
  client.node().state.evicted_keys.store(0);
  Responder responder = client.reply_later();
  auto forget = [](ClientLoop& loop) {
    loop.reset_stats();
    return char{};
  };
  // Not bool: the elements of a vector of bool share bytes, and several loops write to them.
  client.node().loops.gather<char>(client.loop(), forget, [responder](const std::vector<char>&) {
    responder.reply([](resp::ReplyWriter& reply) { reply.ok(); });
  });
}

void config_help(ClientContext& client, Args) {
  static constexpr std::string_view kLines[] = {
      "CONFIG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "GET <pattern>",
      "    Return parameters matching the glob-like <pattern> and their values.",
      "SET <directive> <value>",
      "    Set the configuration <directive> to <value>.",
      "RESETSTAT",
      "    Reset statistics reported by the INFO command.",
      "REWRITE",
      "    Rewrite the configuration file.",
      "HELP",
      "    Print this help.",
  };
  client.reply().simple_lines(kLines);
}

constexpr LocalFamily kConfig = kServerAdmin.with(kLoadingStale);

constexpr CommandSpec kConfigRows[] = {
    container_row({"server", "@slow"}, "config", "2.0.0",
                  "A container for server configuration commands"),
    local_row(kConfig, "config|get", -3, "2.0.0",
              "O(N) where N is the number of configuration parameters",
              "Get the values of configuration parameters", "parameter [parameter ...]",
              config_get),
    local_row(kConfig.as(command::Role::kSetsOptions), "config|set", -4, "2.0.0",
              "O(N) where N is the number of parameters given", "Set configuration parameters",
              "parameter value [parameter value ...]", config_set,
              "request_policy:all_nodes response_policy:all_succeeded"),
    local_row(kConfig, "config|resetstat", 2, "2.0.0", "O(1)",
              "Reset the statistics that INFO reports", "", config_resetstat),
    local_row(kConfig, "config|rewrite", 2, "2.8.0", "O(N) where N is the size of the file",
              "Write what CONFIG SET changed to the configuration file", "", config_rewrite),
    help_row({"server", "@slow", kLoadingStale}, "config|help", "5.0.0", config_help),
};

}  // namespace

std::span<const CommandSpec> config_commands() {
  return kConfigRows;
}

}  // namespace kvorum::server

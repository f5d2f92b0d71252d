// CONFIG GET, SET, RESETSTAT, REWRITE.

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "config/options.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/text.h"
#include "server/client/users/users.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/reads/read_rules.h"
#include "server/session/authentication.h"
#include "server/settings/configured_users.h"
#include "server/settings/option_settings.h"
#include "server/writes/auditing.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void config_get(ClientContext& client, Args args) {
  auto found = client.node().settings.get(args.subspan(2));
  client.loop().part<ClusterShare>().settings().show(found);
  write_text_map(client.reply(), found);
}

void write_status(const Status& status, resp::ReplyWriter& reply) {
  status ? reply.ok() : reply.error(status.error().message);
}

// A CONFIG SET. It owns its arguments, because it may have to wait for the log.
class OptionChange {
 public:
  OptionChange(ClientContext& client, Args args) : words_(args.begin() + 2, args.end()) {
    for (size_t i = 0; i < words_.size(); i += 2) pairs_.emplace_back(words_[i], words_[i + 1]);
    std::set<const config::Option*> seen;
    for (const auto& [name, value] : pairs_) {
      // An unknown name may be a misplaced secret.
      const config::Option* option = client.node().audit ? config::find_config_name(name) : nullptr;
      if (option == nullptr || !seen.insert(option).second) break;
      audited_.emplace_back(client.node(), client.session(), command::AuditRecord::Type::kOption,
                            args, option->config_name);
    }
  }
  OptionChange(const OptionChange&) = delete;
  OptionChange& operator=(const OptionChange&) = delete;

  // The cluster settings that it has to log first.
  Result<command::Settings> check(ClientContext& client) const {
    const Result<Config> changed = client.node().settings.try_set(pairs_);
    if (!changed) return tl::unexpected(changed.error());
    command::Settings wanted = named_settings(pairs_, *changed);
    if (wanted.contains(command::setting::kPassword)) {
      const Status holds =
          client.loop().part<Users>().check_requirepass(changed->server.requirepass);
      if (!holds) return tl::unexpected(holds.error());
    }
    return client.loop().part<ClusterShare>().settings().to_be_logged(client.session(),
                                                                      std::move(wanted));
  }

  // Sets the node's options if all has gone well so far, so that CONFIG REWRITE saves no value
  // that the cluster has refused.
  Status finish(RuntimeSettings& settings, const Status& so_far) const {
    Status status = so_far ? settings.set(pairs_) : so_far;
    for (const AuditedCommand& each : audited_) {
      status ? each.note("changed") : each.note_error(status.error().message);
    }
    return status;
  }

 private:
  std::vector<std::string> words_;
  std::vector<RuntimeSettings::Pair> pairs_;
  std::vector<AuditedCommand> audited_;
};

void change_cluster(ClientContext& client, std::shared_ptr<const OptionChange> change,
                    const command::Settings& wanted) {
  LoopServices& loop = client.loop();
  Session& session = client.session();
  const bool changes_users = wanted.contains(command::setting::kPassword);
  if (changes_users && session.login.recent != nullptr) session.login.recent->changes_users = true;
  const auto applied = [&loop, changes_users, change = std::move(change),
                        responder = client.reply_later()](const std::string& reply) {
    Session* const caller = loop.part<SessionTable>().find(responder.request().session);
    if (changes_users && caller != nullptr) loop.part<Users>().change_answered(*caller, reply);
    const Status logged =
        reply.starts_with('-') ? fail("{}", reply.substr(1, reply.size() - 3)) : ok();
    const auto answer = [responder, status = change->finish(loop.node().settings, logged)] {
      responder.reply([&status](resp::ReplyWriter& writer) { write_status(status, writer); });
    };
    logged ? loop.part<ClusterShare>().settings().spread(answer) : answer();
  };
  loop.part<ClusterShare>().settings().send(wanted, &session, applied);
}

void config_set(ClientContext& client, Args args) {
  if (args.size() % 2 != 0) return client.reply().error("ERR syntax error");
  Users& users = client.loop().part<Users>();
  if (users.logs_in_by_setting(client.session(), *client.node().table.find(args), args) &&
      !users.log_in(client.session(), command::acl::kDefaultUser, args.back())) {
    return client.reply().error(kLoginRequired);
  }
  auto change = std::make_shared<const OptionChange>(client, args);
  const Result<command::Settings> wanted = change->check(client);
  if (wanted && !wanted->empty()) return change_cluster(client, std::move(change), *wanted);
  const Status checked = wanted ? ok() : tl::unexpected(wanted.error());
  write_status(change->finish(client.node().settings, checked), client.reply());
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
// lines stay, because they may have edits that wait for its next start.
Status rewrite_options(ClientContext& client) {
  const NodeServices& node = client.node();
  const Users& users = client.loop().part<Users>();
  Config config = *node.settings.snapshot();
  const bool writes_users = config.redis.has_conf && config.acl.file.empty() &&
                            knows_the_cluster(node.state) && !users.are_shared();
  if (!writes_users) return node.settings.rewrite();
  config.redis.users = current_user_lines(users, config);
  if (const auto readable = read_configured_users(config, node.table); !readable) {
    return fail("ERR Rewriting config file: a start would refuse {}", readable.error().message);
  }
  if (Status written = node.settings.rewrite(config.redis.users); !written) return written;
  const Status noted = client.loop().part<ClusterShare>().settings().note_saved_users();
  return noted ? ok() : fail("ERR {}", noted.error().message);
}

void config_rewrite(ClientContext& client, Args args) {
  const Status status = rewrite_options(client);
  const AuditedCommand audited(client.node(), client.session(), command::AuditRecord::Type::kOption,
                               args, {});
  status ? audited.note("changed") : audited.note_error(status.error().message);
  if (!status) return write_status(status, client.reply());
  ClusterSettings& settings = client.loop().part<ClusterShare>().settings();
  settings.note_rewrite();
  settings.log_notes([responder = client.reply_later()] { responder.ok(); });
}

void config_resetstat(ClientContext& client, Args) {
  client.node().state.evicted_keys.store(0);
  Responder responder = client.reply_later();
  auto forget = [](LoopServices& loop) {
    loop.reset_stats();
    return char{};
  };
  // Not bool: the elements of a vector of bool share bytes, and several loops write to them.
  client.loop().all().collect<LoopServices, char>(
      client.loop().number(), forget, [responder](const std::vector<char>&) { responder.ok(); });
}

constexpr std::string_view kConfigHelp[] = {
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
    help_row({"server", "@slow", kLoadingStale}, "config|help", "5.0.0", show_help<kConfigHelp>),
};

}  // namespace

std::span<const CommandSpec> config_commands() {
  return kConfigRows;
}

}  // namespace kvorum::server

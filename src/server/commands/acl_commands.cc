// ACL and its subcommands.

#include <openssl/rand.h>

#include "base/letter_case.h"
#include "base/replace_file.h"
#include "command/introspection/categories.h"
#include "command/parse.h"
#include "config/read_file.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/dispatch/dispatcher.h"
#include "server/client/text.h"
#include "server/client/users/users.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/settings/configured_users.h"

namespace kvorum::server {

namespace acl = command::acl;

namespace {

using command::Args;

constexpr std::string_view kNoUsersFile =
    "ERR This Redis instance is not configured to use an ACL file. Users are replicated and "
    "survive "
    "restarts without one; to use one, set acl.file";

template <class Strings>
void write_bulks(const Strings& strings, resp::ReplyWriter& reply) {
  reply.array(strings.size());
  for (const auto& text : strings) reply.bulk(text);
}

void acl_setuser(ClientContext& client, Args args) {
  const Result<acl::Rules> rules = acl::join_selectors(args.subspan(3));
  if (!rules) return client.reply().error(rules.error().message);
  // Only here are names checked. All nodes apply the rules again, to the user as it is then.
  // Configured users may name the commands of modules, and were checked when they were read.
  const bool is_configured = client.session().port->prepares;
  Users& users = client.loop().part<Users>();
  const Result<acl::User> user = acl::changed_by(users.current(args[2]), *rules,
                                                 is_configured ? nullptr : &client.node().table);
  if (!user) return client.reply().error(user.error().message);
  if (const Status holds = is_configured ? ok() : users.check_passwords(*user); !holds) {
    return client.reply().error(holds.error().message);
  }
  std::vector<std::string> words = acl::without_passwords(*rules);
  words.insert(words.begin(), user->name);
  users.change(client, "SET", words);
}

void acl_deluser(ClientContext& client, Args args) {
  const std::vector<std::string> names(args.begin() + 2, args.end());
  if (std::ranges::find(names, acl::kDefaultUser) != names.end()) {
    return client.reply().error("ERR The 'default' user cannot be removed");
  }
  client.loop().part<Users>().change(client, "REMOVE", names);
}

void acl_load(ClientContext& client, Args) {
  // Redis refuses it for `user` lines. A member may have lines that never applied.
  if (client.config().acl.file.empty() && !client.loop().part<Users>().are_shared()) {
    return client.reply().error(kNoUsersFile);
  }
  const Result<acl::StoredUsers> users =
      read_configured_users(client.config(), client.node().table);
  if (!users)
    return client.reply().error(fmt::format("ERR {}. No user was changed", users.error().message));
  if (users->empty()) return client.reply().error(kNoUsersFile);
  std::vector<std::string> words;
  for (const auto& [name, user] : *users) words.push_back(user);
  ClusterSettings& settings = client.loop().part<ClusterShare>().settings();
  const auto note = [&settings, loaded = *users](std::function<void()> answer) {
    settings.note_loaded_users(loaded);
    settings.log_notes(std::move(answer));
  };
  client.loop().part<Users>().change(client, "REPLACE", words, note);
}

void acl_save(ClientContext& client, Args) {
  const std::string path = client.config().acl.file;
  if (path.empty()) return client.reply().error(kNoUsersFile);
  std::string text;
  for (const auto& [name, user] : client.loop().part<Users>().stored()) {
    text.append(acl::line_of(acl::decode_user(user))).append("\n");
  }
  // The node would not start with a file that it cannot read.
  if (text.size() > config::kFileBytesMax || !acl::parse_users(text, client.node().table)) {
    return client.reply().error(
        "ERR these users cannot be written as a file: it would exceed 1 MiB, or a pattern in a "
        "selector ends with ')'");
  }
  ClusterSettings& settings = client.loop().part<ClusterShare>().settings();
  Status saved = replace_file(path, text);
  if (saved) saved = settings.note_saved_users();
  if (!saved) return client.reply().error("ERR " + saved.error().message);
  settings.log_notes([responder = client.reply_later()] { responder.ok(); });
}

void write_selector_fields(const acl::Selector& selector, bool with_databases,
                           resp::ReplyWriter& reply) {
  reply.bulk("commands");
  reply.bulk(selector.command_rules());
  reply.bulk("keys");
  reply.bulk(selector.key_rules());
  reply.bulk("channels");
  reply.bulk(selector.channel_rules());
  if (!with_databases) return;
  reply.bulk("databases");
  reply.bulk(selector.database_rule());
}

void acl_getuser(ClientContext& client, Args args) {
  resp::ReplyWriter& reply = client.reply();
  const std::shared_ptr<const Account> account = client.loop().part<Users>().find(args[2]);
  if (account == nullptr) return reply.null();
  const acl::User& user = account->user;
  const acl::Rules flags = user.flags();
  // Other users have Redis' fields, which some clients find by their positions.
  const bool with_databases = user.limits_databases();
  reply.map(with_databases ? 7 : 6);
  reply.bulk("flags");
  reply.set(flags.size());
  for (const std::string& flag : flags) reply.bulk(flag);
  reply.bulk("passwords");
  write_bulks(user.password_hashes, reply);
  write_selector_fields(user.selectors.front(), with_databases, reply);
  reply.bulk("selectors");
  reply.array(user.selectors.size() - 1);
  for (size_t i = 1; i < user.selectors.size(); ++i) {
    reply.map(with_databases ? 4 : 3);
    write_selector_fields(user.selectors[i], with_databases, reply);
  }
}

template <bool kWithRules>
void acl_list(ClientContext& client, Args) {
  const Users::Accounts& accounts = client.loop().part<Users>().all();
  client.reply().array(accounts.size());
  for (const auto& [name, account] : accounts)
    client.reply().bulk(kWithRules ? acl::line_of(account->user) : name);
}

void acl_whoami(ClientContext& client, Args) {
  client.reply().bulk(client.session().account->user.name);
}

void acl_cat(ClientContext& client, Args args) {
  if (args.size() > 3) return refuse_subcommand(client, "ACL", args);
  if (args.size() == 2) return write_bulks(command::category_names(), client.reply());
  const std::string category = fmt::format("@{}", lower_case(args[2].substr(0, 128)));
  if (!command::is_category(category)) {
    return client.reply().error(fmt::format("ERR Unknown category '{}'", args[2].substr(0, 128)));
  }
  std::vector<std::string_view> names;
  for (const command::CommandSpec* spec : client.node().table.all_rows()) {
    if (command::is_in_category(*spec, category)) names.push_back(spec->name);
  }
  std::ranges::sort(names);
  write_bulks(names, client.reply());
}

void acl_dryrun(ClientContext& client, Args args) {
  resp::ReplyWriter& reply = client.reply();
  Session pretended;
  pretended.login.authenticated = true;
  pretended.account = client.loop().part<Users>().find(args[2]);
  if (pretended.account == nullptr)
    return reply.error(fmt::format("ERR User '{}' not found", args[2]));
  const Args call = args.subspan(3);
  const command::CommandSpec* spec = find_row(client.node(), call);
  if (spec == nullptr) return reply.error(fmt::format("ERR Command '{}' not found", call[0]));
  const std::string malformed = client.node().table.refusal(spec, call);
  if (!malformed.empty()) return reply.error(malformed);
  const std::optional<acl::Denial> denial =
      client.loop().part<Users>().check(pretended, *spec, call, client.session().database);
  // As in Redis, options are not tried.
  if (!denial || denial->reason == acl::Denial::Reason::kSortOption) return reply.ok();
  reply.bulk(denial->text(args[2], true));
}

void acl_genpass(ClientContext& client, Args args) {
  constexpr int64_t kBitsMax = 4096;
  if (args.size() > 3) return refuse_subcommand(client, "ACL", args);
  const std::optional<int64_t> bits =
      command::parse_integer(args.size() == 3 ? args[2] : "256", client.reply());
  if (!bits) return;
  if (*bits <= 0 || *bits > kBitsMax) {
    return client.reply().error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
  }
  unsigned char bytes[kBitsMax / 8];
  if (RAND_bytes(bytes, sizeof(bytes)) != 1)
    return client.reply().error("ERR the system has no random numbers; try again");
  client.reply().bulk(
      fmt::format("{:02x}", fmt::join(bytes, "")).substr(0, static_cast<size_t>(*bits + 3) / 4));
}

void acl_log(ClientContext& client, Args args) {
  if (args.size() > 3) return refuse_subcommand(client, "ACL", args);
  if (args.size() == 3 && same_word(args[2], "reset")) {
    return answer_from_diagnostics(client, [](Diagnostics& diagnostics, resp::ReplyWriter& reply) {
      diagnostics.acl_log().clear();
      reply.ok();
    });
  }
  const std::optional<int64_t> wanted =
      command::parse_integer(args.size() == 3 ? args[2] : "10", client.reply());
  if (!wanted) return;
  const auto count = static_cast<size_t>(std::max<int64_t>(0, *wanted));
  const UnixMillis now = client.node().clock.wall_ms();
  answer_from_diagnostics(client, [count, now](Diagnostics& diagnostics, resp::ReplyWriter& reply) {
    diagnostics.acl_log().write(count, now, reply);
  });
}

constexpr std::string_view kAclHelp[] = {
    "ACL <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "SETUSER <username> [<rule> ...]",
    "    Create or change a user, on all nodes.",
    "DELUSER <username> [<username> ...]",
    "    Remove users from all nodes, and close their connections.",
    "GETUSER <username> | LIST | USERS | WHOAMI",
    "    Show one user, all users, their names, or this connection's.",
    "CAT [<category>]",
    "    List the categories, or the commands in one.",
    "DRYRUN <username> <command> [<arg> ...]",
    "    Tell whether the user may run the command.",
    "GENPASS [<bits>]",
    "    Make a random password, by default of 256 bits.",
    "LOAD | SAVE",
    "    Replace all users with those in acl.file, or write them there.",
    "LOG [<count> | RESET]",
    "    Show or forget what this node has denied.",
    "HELP",
    "    Print this help."};

constexpr LocalFamily kAcl{"server", "@slow"};
constexpr LocalFamily kAclPlain = kAcl.with(command::kFlagNoScript | kLoadingStale);
constexpr LocalFamily kAclAdmin = kServerAdmin.with(kLoadingStale);

constexpr command::CommandSpec changing_users(command::CommandSpec row) {
  row.role = command::Role::kChangesUsers;
  return row;
}

constexpr command::CommandSpec kAclRows[] = {
    container_row(kAcl, "acl", "6.0.0", "Commands for users and permissions"),
    changing_users(local_row(kAclAdmin, "acl|setuser", -3, "6.0.0", "O(N)",
                             "Creates or changes a user", "username [rule [rule ...]]",
                             acl_setuser)),
    changing_users(local_row(kAclAdmin, "acl|deluser", -3, "6.0.0", "O(N)", "Removes users",
                             "username [username ...]", acl_deluser)),
    changing_users(local_row(kAclAdmin, "acl|load", 2, "6.0.0", "O(N)",
                             "Replaces all users with those in the file", "", acl_load)),
    local_row(kAclAdmin, "acl|save", 2, "6.0.0", "O(N)", "Writes all users to the file", "",
              acl_save),
    local_row(kAclAdmin, "acl|getuser", 3, "6.0.0", "O(N)", "Describes a user", "username",
              acl_getuser),
    local_row(kAclAdmin, "acl|list", 2, "6.0.0", "O(N)", "Gives the rules of all users", "",
              acl_list<true>),
    local_row(kAclAdmin, "acl|users", 2, "6.0.0", "O(N)", "Gives the names of all users", "",
              acl_list<false>),
    local_row(kAclAdmin, "acl|dryrun", -4, "7.0.0", "O(1)",
              "Tells whether a user may run a command", "username command [arg [arg ...]]",
              acl_dryrun),
    local_row(kAclAdmin, "acl|log", -2, "6.0.0", "O(N)", "Lists what was denied", "[count | RESET]",
              acl_log),
    local_row(kAclPlain, "acl|whoami", 2, "6.0.0", "O(1)", "Names the connection's user", "",
              acl_whoami),
    local_row(kAclPlain, "acl|cat", -2, "6.0.0", "O(1)", "Lists categories, or their commands",
              "[category]", acl_cat),
    local_row(kAclPlain, "acl|genpass", -2, "6.0.0", "O(1)", "Makes a random password",
              "[bits:integer]", acl_genpass),
    help_row(kAcl.with(kLoadingStale), "acl|help", "6.0.0", show_help<kAclHelp>),
};

}  // namespace

std::span<const command::CommandSpec> acl_commands() {
  return kAclRows;
}

}  // namespace kvorum::server

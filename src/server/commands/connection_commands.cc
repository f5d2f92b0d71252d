// PING, ECHO, AUTH, HELLO, SELECT, QUIT, RESET, READONLY, READWRITE.

#include <optional>

#include "command/parse.h"
#include "server/client/client_context.h"
#include "server/client/connection_drain.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/text.h"
#include "server/client/users/hello.h"
#include "server/client/users/users.h"
#include "server/command_limits.h"
#include "server/commands/command_rows.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void ping(ClientContext& client, Args args) {
  Session& session = client.session();
  if (args.size() > 2) {
    return client.reply().error("ERR wrong number of arguments for 'ping' command");
  }
  if (session.protocol == resp::Protocol::kResp2 && session.subscribed()) {
    client.reply().array(2);
    client.reply().bulk("pong");
    return client.reply().bulk(args.size() == 2 ? args[1] : "");
  }
  if (session.port->ping_syncs) {
    // As a task, it comes after the events that the applier has posted.
    client.loop().post_task([slot = session.slot, id = session.id](LoopServices& loop) {
      Session* watcher = loop.part<SessionTable>().find(slot, id);
      if (watcher != nullptr) loop.part<Subscribers>().feed().mark_progress(*watcher, false);
    });
  }
  if (args.size() == 2) return client.reply().bulk(args[1]);
  client.reply().simple("PONG");
}

void echo(ClientContext& client, Args args) {
  client.reply().bulk(args[1]);
}

void auth(ClientContext& client, Args args) {
  if (args.size() > 3) return client.reply().error("ERR syntax error");
  Users& users = client.loop().part<Users>();
  // Clients of a node that has the option still send it after the cluster has removed the password.
  const bool has_option = !client.config().server.requirepass.empty();
  if (args.size() == 2 && !uses_port_password(client.session()) && !has_option &&
      users.find(command::acl::kDefaultUser)->user.any_password) {
    return client.reply().error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  std::string_view user = args.size() == 3 ? args[1] : command::acl::kDefaultUser;
  if (!users.tolerates(client.session(), user, args.back()) &&
      !users.log_in(client.session(), user, args.back())) {
    return client.reply().error(users.login_refusal(client.session()));
  }
  client.reply().ok();
}

void select(ClientContext& client, Args args) {
  const std::optional<int32_t> index = command::parse_int(args[1], client.reply());
  if (!index) return;
  if (!is_selectable(client.config(), *index))
    return client.reply().error(command::errors::kNoDatabase);
  client.session().database = static_cast<uint32_t>(*index);
  client.reply().ok();
}

void quit(ClientContext& client, Args) {
  client.reply().ok();
  client.close_after_reply();
}

void reset(ClientContext& client, Args) {
  client.loop().reset(client.session());
  client.reply().simple("RESET");
}

void readonly(ClientContext& client, Args) {
  client.session().choose_consistency(Consistency::kEventual, std::nullopt);
  client.reply().ok();
}

void readwrite(ClientContext& client, Args) {
  client.session().choose_consistency(client.config().reads.default_consistency, std::nullopt);
  client.reply().ok();
}

void greet(ClientContext& client, Args args) {
  LoopServices& loop = client.loop();
  hello(client, args, loop.part<Users>(),
        [&] { return loop.part<ConnectionDrain>().show_role(client.session()); });
}

constexpr LocalFamily kFast{"connection", "@fast @connection", command::kFlagFast};
constexpr LocalFamily kAlways = kFast.with(kLoadingStale);
constexpr LocalFamily kUnknown =
    kAlways.with(command::kFlagNoScript | command::kFlagNoAuth | command::kFlagNeedsConnection);
constexpr LocalFamily kEnding = kUnknown.while_subscribed().never_queued();
constexpr LocalFamily kGreeting =
    kUnknown.with(command::kFlagSkipMonitor | command::kFlagNoSlowlog);
constexpr LocalFamily kCluster{"cluster", kAlways.categories,
                               kAlways.flags | command::kFlagSetsSession};

constexpr CommandSpec kConnectionRows[] = {
    local_row(kFast.while_subscribed().independent().while_joining(), "ping", -1, "1.0.0", "O(1)",
              "Ping the server", "[message]", ping),
    local_row(kAlways.independent().while_joining(), "echo", 2, "1.0.0", "O(1)",
              "Echo the given string", "message", echo),
    local_row(kGreeting.while_joining().as(command::Role::kAuth), "auth", -2, "1.0.0",
              "O(N) where N is the number of passwords defined for the user",
              "Authenticate to the server", "[username] password", auth),
    local_row(kGreeting.while_joining().as(command::Role::kHello), "hello", -1, "6.0.0", "O(1)",
              "Handshake with the server",
              "[protover [AUTH username password] [SETNAME clientname]]", greet),
    local_row(kAlways.with(command::kFlagSetsSession).independent().as(command::Role::kSelect),
              "select", 2, "1.0.0", "O(1)",
              "Change the selected database for the current connection", "index", select),
    local_row(kEnding.while_joining(), "quit", -1, "1.0.0", "O(1)", "Close the connection", "",
              quit),
    local_row(kEnding.while_joining(), "reset", 1, "6.2.0", "O(1)", "Reset the connection", "",
              reset),
    local_row(kCluster.while_joining(), "readonly", 1, "3.0.0", "O(1)",
              "Read from this node at once, perhaps not the newest state", "", readonly),
    local_row(kCluster.while_joining(), "readwrite", 1, "3.0.0", "O(1)",
              "Read with the default consistency again", "", readwrite),
};

}  // namespace

std::span<const CommandSpec> connection_commands() {
  return kConnectionRows;
}

}  // namespace kvorum::server

// CLIENT: the properties of a connection, and CLIENT PAUSE.

#include "server/commands/client_commands.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <string>

#include "command/parse.h"
#include "net/connection.h"
#include "resp/decimal.h"
#include "server/client/scheduler/scheduler.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void client_id(ClientContext& client, Args) {
  client.reply().integer(static_cast<int64_t>(client.session().id));
}

void client_setname(ClientContext& client, Args args) {
  if (!valid_client_name(args[2])) return client.reply().error(kBadClientName);
  client.session().info.name = args[2];
  client.reply().ok();
}

void client_getname(ClientContext& client, Args) {
  const std::string& name = client.session().info.name;
  if (name.empty()) return client.reply().null();
  client.reply().bulk(name);
}

void client_setinfo(ClientContext& client, Args args) {
  const bool is_name = same_word(args[2], "lib-name");
  if (!is_name && !same_word(args[2], "lib-ver")) {
    return client.reply().error(fmt::format("ERR Unrecognized option '{}'", args[2]));
  }
  if (!valid_client_name(args[3])) {
    return client.reply().error(
        fmt::format("ERR {} cannot contain spaces, newlines or special characters.", args[2]));
  }
  Session& session = client.session();
  (is_name ? session.info.library_name : session.info.library_version) = args[3];
  client.reply().ok();
}

// All waiting connections check again whether they are paused.
void look_again(ClientContext& client) {
  client.loop().all().post_to_each<LoopServices>(
      [](LoopServices& loop) { loop.part<Scheduler>().wake_all(Awaited::kEndOfPause); });
}

// As in Redis, a second pause may change what is paused and extend the pause, but never shorten it.
void client_pause(ClientContext& client, Args args) {
  if (args.size() > 4) return refuse_subcommand(client, "CLIENT", args);
  const bool writes_only = args.size() == 4 && same_word(args[3], "write");
  if (args.size() == 4 && !writes_only && !same_word(args[3], "all")) {
    return client.reply().error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  const std::optional<int64_t> timeout_ms = parse_timeout_ms(client, args[2]);
  if (!timeout_ms) return;
  NodeServices& node = client.node();
  const int64_t now = node.clock.monotonic().count();
  constexpr int64_t kNanosecondsEach = 1'000'000;
  const int64_t most_ms = (std::numeric_limits<int64_t>::max() - now) / kNanosecondsEach;
  const int64_t until = now + std::min(*timeout_ms, most_ms) * kNanosecondsEach;
  node.pause_writes_only.store(writes_only);
  node.paused_until_ns.store(std::max(node.paused_until_ns.load(), until));
  look_again(client);
  client.reply().ok();
}

void client_unpause(ClientContext& client, Args) {
  client.node().paused_until_ns.store(0);
  look_again(client);
  client.reply().ok();
}

// OFF and SKIP themselves get no reply.
void client_reply(ClientContext& client, Args args) {
  Session& session = client.session();
  if (same_word(args[2], "on")) {
    session.reply_mode = ReplyMode::kOn;
    // When this command arrived, replies were suppressed, so the context drops what is written to
    // reply().
    resp::ReplyWriter(client.output(), session.protocol).ok();
  } else if (same_word(args[2], "off")) {
    session.reply_mode = ReplyMode::kOff;
  } else if (same_word(args[2], "skip")) {
    if (session.reply_mode != ReplyMode::kOff) session.reply_mode = ReplyMode::kSkipNext;
  } else {
    client.reply().error(command::errors::kSyntax);
  }
}

void set_switch(ClientContext& client, std::string_view word, bool& value) {
  if (!same_word(word, "on") && !same_word(word, "off")) {
    return client.reply().error(command::errors::kSyntax);
  }
  value = same_word(word, "on");
  client.reply().ok();
}

// Such a connection is closed last when clients hold too much memory (ClientMemory).
void client_no_evict(ClientContext& client, Args args) {
  set_switch(client, args[2], client.session().no_evict);
}
// The setting has no effect, because no access times are kept.
void client_no_touch(ClientContext& client, Args args) {
  set_switch(client, args[2], client.session().info.no_touch);
}

std::string consistency_text(const Session& session) {
  switch (session.consistency) {
    case Consistency::kLinearizable:
      return "LINEARIZABLE";
    case Consistency::kLease:
      return "LEASE";
    case Consistency::kEventual:
      break;
  }
  return session.max_stale_ms ? fmt::format("EVENTUAL MAXSTALE {}", *session.max_stale_ms)
                              : "EVENTUAL";
}

std::optional<Consistency> consistency_of(std::string_view word) {
  const auto is = [word](std::string_view name, std::string_view long_name) {
    return same_word(word, name) || same_word(word, long_name);
  };
  if (is("linearizable", "linearizableread")) return Consistency::kLinearizable;
  if (is("lease", "leaseread")) return Consistency::kLease;
  if (is("eventual", "eventualconsistency")) return Consistency::kEventual;
  return std::nullopt;
}

void client_consistency(ClientContext& client, Args args) {
  Session& session = client.session();
  if (args.size() == 2) return client.reply().bulk(consistency_text(session));
  const std::optional<Consistency> consistency = consistency_of(args[2]);
  if (!consistency) {
    return client.reply().error(
        "ERR consistency is LINEARIZABLE, LEASE or EVENTUAL [MAXSTALE milliseconds]");
  }
  std::optional<uint64_t> max_stale_ms;
  if (args.size() > 3) {
    const bool fits = *consistency == Consistency::kEventual && args.size() == 5 &&
                      same_word(args[3], "maxstale");
    if (!fits) {
      return client.reply().error(
          "ERR only EVENTUAL takes an option, which is MAXSTALE milliseconds");
    }
    const std::optional<int64_t> bound = resp::parse_integer(args[4]);
    if (!bound || *bound < 1) {
      return client.reply().error("ERR MAXSTALE must be a positive number of milliseconds");
    }
    max_stale_ms = static_cast<uint64_t>(*bound);
  }
  session.choose_consistency(*consistency, max_stale_ms);
  client.reply().ok();
}

// Valkey's only capability is to follow redirections, and no node sends any.
void client_capa(ClientContext& client, Args args) {
  for (std::string_view word : args.subspan(2)) {
    client.session().info.follows_redirects |= same_word(word, "redirect");
  }
  client.reply().ok();
}

constexpr std::string_view kClientHelp[] = {
    "CLIENT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CACHING (YES|NO)",
    "    Enable/disable tracking of the keys for next command in OPTIN/OPTOUT modes.",
    "CAPA <capability> [<capability> ...]",
    "    Announce what the client supports. This has no effect.",
    "CONSISTENCY [LINEARIZABLE|LEASE|EVENTUAL [MAXSTALE <milliseconds>]]",
    "    Show or set what reads of the current connection promise.",
    "GETREDIR",
    "    Return the client ID we are redirecting to when tracking is enabled.",
    "GETNAME",
    "    Return the name of the current connection.",
    "ID",
    "    Return the ID of the current connection.",
    "INFO",
    "    Return information about the current client connection.",
    "KILL <ip:port>",
    "    Kill connection made from <ip:port>.",
    "KILL <option> <value> [<option> <value> [...]]",
    "    Kill connections. Options are:",
    "    * ADDR (<ip:port>|<unixsocket>:0)",
    "      Kill connections made from the specified address",
    "    * LADDR (<ip:port>|<unixsocket>:0)",
    "      Kill connections made to specified local address",
    "    * ID <client-id>",
    "      Kill the connection with this ID.",
    "    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)",
    "      Kill connections by type.",
    "    * USER <username>",
    "      Kill connections authenticated by <username>.",
    "    * SKIPME (YES|NO)",
    "      Skip killing current connection (default: yes).",
    "    * MAXAGE <seconds>",
    "      Kill connections at least this old.",
    "    * NAME, LIB-NAME, LIB-VER, DB, IP, FLAGS, CAPA or IDLE <value>",
    "      Kill connections with this property, or at least this idle.",
    "    * NOT-<option> <value>",
    "      Spare connections that match. Not for SKIPME, MAXAGE and IDLE.",
    "LIST [options ...]",
    "    Return information about client connections. Options:",
    "    * TYPE (NORMAL|MASTER|REPLICA|PUBSUB)",
    "      Return clients of specified type.",
    "    * ID <client-id> [<client-id> ...]",
    "      Return the clients with these IDs.",
    "    * The other options of KILL.",
    "UNBLOCK <clientid> [TIMEOUT|ERROR]",
    "    Unblock the specified blocked client.",
    "UNPAUSE",
    "    Stop the current client pause, resuming traffic.",
    "PAUSE <timeout> [WRITE|ALL]",
    "    Suspend all, or just write, clients for <timeout> milliseconds.",
    "REPLY (ON|OFF|SKIP)",
    "    Control the replies sent to the current connection.",
    "SETNAME <name>",
    "    Assign the name <name> to the current connection.",
    "SETINFO (LIB-NAME|LIB-VER) <value>",
    "    Tell which client library the current connection uses.",
    "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]",
    "         [OPTIN] [OPTOUT] [NOLOOP]",
    "    Control server assisted client side caching.",
    "TRACKINGINFO",
    "    Report tracking status for the current connection.",
    "NO-EVICT (ON|OFF)",
    "    Protect current client connection from eviction.",
    "NO-TOUCH (ON|OFF)",
    "    Will not touch LRU/LFU stats when this mode is on.",
    "HELP",
    "    Print this help.",
};

// The Consul port sends the reply, so the client's first request cannot end up in this loop.
void client_consul(ClientContext& client, Args) {
  if (!client.node().serve_consul) {
    return client.reply().error("ERR this node does not serve Consul's API; set consul.port");
  }
  if (client.session().connection->fd() < 0 || client.session().connection->relays()) {
    return client.reply().error("ERR CLIENT CONSUL needs a connection to the client port");
  }
  client.loop().post_task([&node = client.node(), reference = client.session().reference(),
                           responder = client.reply_later()](LoopServices& loop) {
    Session* session = loop.part<SessionTable>().find(reference);
    if (session == nullptr || session->connection->closing()) return;
    if (session->closing) return session->close_when_flushed();
    net::Connection& connection = *session->connection;
    if (connection.output_bytes() > 0 || connection.input_bytes() > 0) {
      return responder.error("ERR CLIENT CONSUL must be sent alone, and not in a pipeline");
    }
    node.serve_consul(connection.release());
  });
}

constexpr std::string_view kAllClients = "O(N) where N is the number of client connections";
constexpr std::string_view kClientKillSyntax =
    "[ip:port] [ID client-id [client-id ...]] [TYPE <NORMAL | MASTER | PRIMARY | SLAVE | REPLICA | "
    "PUBSUB>] [USER username] [ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE seconds] "
    "[IDLE seconds] [NAME name] [FLAGS flags] [LIB-NAME libname] [LIB-VER libver] [DB db] [CAPA "
    "capa] [IP ip] [NOT-ID client-id [client-id ...]] [NOT-TYPE type] [NOT-USER username] "
    "[NOT-ADDR ip:port] [NOT-LADDR ip:port] [NOT-NAME name] [NOT-FLAGS flags] [NOT-LIB-NAME "
    "libname] [NOT-LIB-VER libver] [NOT-DB db] [NOT-CAPA capa] [NOT-IP ip]";
constexpr std::string_view kClientListSyntax =
    kClientKillSyntax.substr(kClientKillSyntax.find("[ID"));
constexpr std::string_view kVaries = "nondeterministic_output";

constexpr CommandSpec kClientRows[] = {
    container_row({"connection", "@slow"}, "client", "2.4.0",
                  "A container for client connection commands"),
    local_row(kConnectionPlain.independent().while_joining(), "client|id", 2, "5.0.0", "O(1)",
              "Get the client ID of the current connection", "", client_id),
    local_row(kConnectionPlain, "client|info", 2, "6.2.0", "O(1)",
              "Describe the current connection", "", client_info, kVaries),
    local_row(kConnectionAdmin, "client|list", -2, "2.4.0", kAllClients,
              "List the open connections", kClientListSyntax, client_list, kVaries),
    local_row(kConnectionAdmin, "client|kill", -3, "2.4.0", kAllClients, "Close connections",
              kClientKillSyntax, client_kill),
    local_row(kConnectionAdmin, "client|pause", -3, "3.0.0", "O(1)",
              "Hold commands back for some time", "timeout [WRITE | ALL]", client_pause),
    local_row(kConnectionAdmin, "client|unpause", 2, "6.2.0",
              "O(N) where N is the number of paused clients", "End a pause of clients", "",
              client_unpause),
    local_row(kConnectionPlain.with(command::kFlagNeedsConnection).independent().while_joining(),
              "client|reply", 3, "3.2.0", "O(1)", "Choose whether the server replies to commands",
              "<ON | OFF | SKIP>", client_reply),
    local_row(kConnectionSetting.while_joining(), "client|setname", 3, "2.6.9", "O(1)",
              "Name the current connection", "connection-name", client_setname),
    local_row(kConnectionPlain.independent().while_joining(), "client|getname", 2, "2.6.9", "O(1)",
              "Get the name of the current connection", "", client_getname),
    local_row(kConnectionPlain.while_joining(), "client|setinfo", 4, "7.2.0", "O(1)",
              "Tell the client library of the current connection",
              "<LIB-NAME libname | LIB-VER libver>", client_setinfo),
    local_row(kConnectionAdmin.with(command::kFlagSetsSession), "client|no-evict", 3, "7.0.0",
              "O(1)", "Spare the current connection from eviction", "<ON | OFF>", client_no_evict),
    local_row(kConnectionPlain, "client|no-touch", 3, "7.2.0", "O(1)",
              "Choose whether commands of the current connection count as accesses", "<ON | OFF>",
              client_no_touch),
    local_row(kConnectionPlain, "client|capa", -3, "8.0.0", "O(1)",
              "Announce what the client supports", "capability [capability ...]", client_capa),
    local_row(kConnectionSetting.while_joining(), "client|consistency", -2, "7.2.0", "O(1)",
              "Show or choose what reads of the current connection promise",
              "[LINEARIZABLE | LEASE | EVENTUAL [MAXSTALE milliseconds]]", client_consistency),
    local_row(kConnectionPlain.with(command::kFlagNoMulti | command::kFlagNeedsConnection),
              "client|consul", 2, "7.2.0", "O(1)",
              "Switch the current connection to Consul's HTTP API", "", client_consul),
    help_row({"connection", "@slow @connection", kLoadingStale}, "client|help", "5.0.0",
             show_help<kClientHelp>),
};

}  // namespace

std::span<const CommandSpec> client_commands() {
  return kClientRows;
}

}  // namespace kvorum::server

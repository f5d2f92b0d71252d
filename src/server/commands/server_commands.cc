// INFO, TIME, ROLE, WAIT, WAITAOF, MODULE, DEBUG, LOLWUT.

#include <chrono>
#include <optional>
#include <string>
#include <thread>

#include "base/letter_case.h"
#include "command/parse.h"
#include "net/connection.h"
#include "resp/decimal.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/connection_drain.h"
#include "server/commands/command_rows.h"
#include "server/commands/info.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/reads/local_reader.h"
#include "server/topology/replication.h"
#include "state/database.h"
#include "state/key_store.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void info(ClientContext& client, Args args) {
  InfoRequest request;
  for (std::string_view arg : args.subspan(1)) request.sections.push_back(lower_case(arg));
  NodeServices& node = client.node();
  if (shows_role(request))
    request.topology = client.loop().part<ConnectionDrain>().show_role(client.session());
  request.databases = count_keys(client.loop().part<LocalReader>());
  request.caches = client.loop().part<ClusterShare>().settings().caches();
  request.database = client.session().database;
  answer_from_stats(client, [request, &node](const LoopStats& all, resp::ReplyWriter& reply) {
    reply.verbatim("txt", info_text(request, node, all));
  });
}

void time(ClientContext& client, Args) {
  uint64_t now_us = client.node().clock.wall_us();
  client.reply().array(2);
  client.reply().bulk(std::to_string(now_us / 1'000'000));
  client.reply().bulk(std::to_string(now_us % 1'000'000));
}

void role(ClientContext& client, Args) {
  const auto topology = client.loop().part<ConnectionDrain>().show_role(client.session());
  write_role(*topology, client.node().state.applied_index.load(), client.reply());
}

// WAIT and WAITAOF reply with the number of other members that have every write of the connection.
// All these writes were acknowledged, so a majority has them on its disks. A wait for more members
// lasts until they are added, or until its timeout.
class ReplicaWaiter final : public Waiter {
 public:
  ReplicaWaiter(const replica::NodeState& state, int64_t wanted, bool of_disks)
      : state_(state), wanted_(wanted), of_disks_(of_disks) {}

  bool has_enough() const { return replicas() >= wanted_; }
  std::optional<std::string> retry() override {
    if (!has_enough()) return std::nullopt;
    std::string text;
    resp::ReplyWriter reply(text, resp::Protocol::kResp2);
    write_timeout(reply);
    return text;
  }
  void write_timeout(resp::ReplyWriter& reply) const override {
    if (of_disks_) {
      reply.array(2);
      reply.integer(1);
    }
    reply.integer(replicas());
  }

 private:
  int64_t replicas() const { return static_cast<int64_t>(state_.replicas_of_acknowledged.load()); }

  const replica::NodeState& state_;
  const int64_t wanted_;
  const bool of_disks_;
};

void wait_for_replicas(ClientContext& client, bool of_disks, int64_t replicas,
                       std::string_view timeout_text) {
  using std::chrono::milliseconds;
  const std::optional<int64_t> timeout_ms = parse_timeout_ms(client, timeout_text);
  if (!timeout_ms) return;
  const ReplicaWaiter waiter(client.node().state, replicas, of_disks);
  // A transaction never waits.
  if (waiter.has_enough() || client.session().running) return waiter.write_timeout(client.reply());
  client.block(std::make_shared<ReplicaWaiter>(waiter),
               {.timeout = milliseconds(*timeout_ms), .period = milliseconds(100)});
}

void wait(ClientContext& client, Args args) {
  const std::optional<int64_t> replicas = command::parse_integer(args[1], client.reply());
  if (replicas) wait_for_replicas(client, false, *replicas, args[2]);
}

void waitaof(ClientContext& client, Args args) {
  const std::optional<int64_t> local = command::parse_integer(args[1], client.reply());
  if (!local) return;
  if (*local != 0 && *local != 1) {
    return client.reply().error("ERR value is out of range, value must between 0 and 1");
  }
  const int64_t replicas = resp::parse_integer(args[2]).value_or(-1);
  if (replicas < 0) return client.reply().error("ERR value is out of range, must be positive");
  wait_for_replicas(client, true, replicas, args[3]);
}

void module_list(ClientContext& client, Args) {
  client.reply().array(0);
}

constexpr std::string_view kModuleHelp[] = {
    "MODULE has these subcommands:",
    "LIST",
    "    Return an empty list, because kvorum loads no modules.",
    "HELP",
    "    Print this help.",
};

// Whether DEBUG is allowed. Otherwise writes Redis' error.
bool may_debug(ClientContext& client) {
  const DebugCommand allowed = client.config().server.enable_debug_command;
  const bool local = client.session().connection->peer_is_loopback();
  if (allowed == DebugCommand::kYes || (allowed == DebugCommand::kLocal && local)) return true;
  client.reply().error(
      "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you "
      "can run it from a local connection, otherwise you need to set this option in the "
      "configuration file, and then restart the server.");
  return false;
}

void debug_sleep(ClientContext& client, Args args) {
  if (!may_debug(client)) return;
  std::optional<double> seconds;
  try {
    seconds = std::stod(std::string(args[2]));
  } catch (const std::exception&) {
    return client.reply().error("ERR value is not a valid float");
  }
  constexpr double kSecondsMax = 3600;
  if (!(*seconds >= 0 && *seconds <= kSecondsMax)) {
    return client.reply().error("ERR value is out of range");
  }
  std::this_thread::sleep_for(std::chrono::duration<double>(*seconds));
  client.reply().ok();
}

void debug_help(ClientContext& client, Args) {
  if (!may_debug(client)) return;
  static constexpr std::string_view kLines[] = {
      "DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "SLEEP <seconds>",
      "    Stop this client thread for <seconds>. Decimals allowed.",
      "HELP",
      "    Print this help.",
  };
  client.reply().simple_lines(kLines);
}

void lolwut(ClientContext& client, Args) {
  client.reply().verbatim("txt",
                          "     o\n"
                          "    / \\      one is enough to start,\n"
                          "   o---o     two of three decide.\n"
                          "kvorum ver. " KVORUM_VERSION "\n");
}

constexpr LocalFamily kFastAdmin{"server", "@admin @fast @dangerous",
                                 kLoadingStale | command::kFlagFast};

constexpr CommandSpec kServerRows[] = {
    local_row(LocalFamily{"server", "@slow @dangerous", kLoadingStale}.while_joining(), "info", -1,
              "1.0.0", "O(1)", "Get information and statistics about the server",
              "[section [section ...]]", info),
    local_row(LocalFamily{"server", "@fast", kLoadingStale | command::kFlagFast}.independent(),
              "time", 1, "2.6.0", "O(1)", "Return the current server time", "", time),
    local_row(kFastAdmin.with(command::kFlagNoScript).while_joining(), "role", 1, "2.8.12", "O(1)",
              "Return the role of the instance in the context of replication", "", role),
    local_row(
        {"generic", "@slow @connection", command::kFlagNoScript}, "wait", 3, "3.0.0", "O(1)",
        "Wait for the synchronous replication of all the write commands sent in the context of the "
        "current connection",
        "numreplicas timeout", wait),
    local_row({"generic", "@slow @connection", command::kFlagNoScript}, "waitaof", 4, "7.2.0",
              "O(1)", "Wait until the writes of the current connection are on enough disks",
              "numlocal numreplicas timeout", waitaof),
    container_row({"server", "@slow"}, "module", "4.0.0", "A container for module commands"),
    local_row(kServerAdmin, "module|list", 2, "4.0.0", "O(1)", "List the modules: there are none",
              "", module_list),
    help_row({"server", "@slow", kLoadingStale}, "module|help", "5.0.0", show_help<kModuleHelp>),
    local_row({"server", "@read @fast", command::kFlagReadOnly | command::kFlagFast}, "lolwut", -1,
              "5.0.0", "O(1)", "Display some computer art and the version", "[VERSION version]",
              lolwut),
    container_row(kServerAdmin.with(kLoadingStale), "debug", "1.0.0",
                  "A container for debugging commands"),
    local_row(kServerAdmin, "debug|sleep", 3, "1.0.0", "O(1)",
              "Stop a client thread for some seconds", "seconds", debug_sleep),
    help_row(kServerAdmin, "debug|help", "6.2.0", debug_help),
};

}  // namespace

std::span<const CommandSpec> server_commands() {
  return kServerRows;
}

}  // namespace kvorum::server

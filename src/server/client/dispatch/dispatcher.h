// Dispatcher: finds the row of each parsed command, checks that the session may run it now, and
// routes it: to the queue of a transaction, to the part for reads, writes or scripts, or to its
// local handler. Used by the loop's thread only.
#pragma once

#include <optional>
#include <string>

#include "command/qualified_command.h"
#include "server/client/dispatch/script_commands.h"
#include "server/client/dispatch/transactions.h"
#include "server/client/dispatch/user_gate.h"
#include "server/client/users/renamed_commands.h"

namespace kvorum::server {

// The row among the node's commands. Null if clients cannot send such a command.
const command::CommandSpec* find_row(const NodeServices& node, command::Args args);

class MoveChains;

class Dispatcher {
 public:
  // Where commands go.
  struct Routes {
    ReadCommands& reads;
    WriteCommands& writes;
    ScriptCommands& scripts;
    Transactions& transactions;
    LocalCommands& locals;
  };
  Dispatcher(LoopContext& context, Answers& answers, Admission& admission, UserGate& gate,
             Monitors& monitors, MoveChains& moves, const Routes& routes)
      : context_(context),
        node_(context.node),
        stats_(context.stats),
        answers_(answers),
        admission_(admission),
        gate_(gate),
        monitors_(monitors),
        moves_(moves),
        to_(routes),
        renamed_(context.node.settings.snapshot()->redis) {}

  // Runs the command at the current position of Session::input.
  Verdict run(Session& session, command::Args args);
  // Answers the request that the parser has dropped (MemoryShare).
  Verdict refuse_dropped(Session& session);

 private:
  // Why the session's current state forbids the command; empty if it may run.
  std::string refusal(const Session& session, const Call& call) const;
  bool waits_without_deadline(const Session& session, const Call& call) const;
  std::optional<Verdict> hold_watch(Session& session, const Call& call);
  std::string redirect_to_etcd(const Session& session, Call& call);
  bool paused(const Session& session, const Call& call) const;
  bool pauses_as_write(const Call& call) const;
  Verdict wait_while_paused(Session& session, const Call& call);

  Verdict route(Session& session, const Call& call);
  Verdict route_shown(Session& session, const Call& call);
  Verdict run_transaction(Session& session, const Call& call);
  Verdict run_local(Session& session, const Call& call);
  void after_command(Session& session, const Call& call);

  const LoopContext& context_;
  NodeServices& node_;
  LoopStats& stats_;
  Answers& answers_;
  Admission& admission_;
  UserGate& gate_;
  Monitors& monitors_;
  MoveChains& moves_;
  const Routes to_;
  RenamedCommands renamed_;
  command::QualifiedCommand qualified_;
  std::vector<std::string_view> redirected_;  // the arguments of the current command
};

}  // namespace kvorum::server

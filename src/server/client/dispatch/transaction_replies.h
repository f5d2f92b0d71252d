// TransactionReplies: assembles the reply of EXEC (Session::running). It takes the replies to the
// commands on data from a view, a long read or the log, and runs the local commands between them.
// Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <string_view>

#include "server/client/dispatch/local_commands.h"
#include "server/client/dispatch/long_reads.h"

namespace kvorum::server {

class TransactionReplies {
 public:
  TransactionReplies(const NodeServices& node, Answers& answers, LocalCommands& locals,
                     ClientTracking& tracking)
      : state_(node.state),
        answers_(answers),
        locals_(locals),
        tracking_(tracking),
        exec_(node.table.find_name("exec")) {}

  // `running` has the replies to its commands on data, which were read at `revision`. False if the
  // rest of the reply is still to come.
  bool read_done(Session& session, RunningTransaction running, uint64_t revision);
  void long_read_done(Session& session, LongRead& read);
  // `reply` has those replies, from a batch. If it is empty, `running` has them.
  void finish(Session& session, RunningTransaction running, const WriteReply& reply);
  // The reply to a local command of the running transaction has arrived.
  void local_replied(Session& session, std::string_view reply);

 private:
  bool assemble(Session& session);

  const replica::NodeState& state_;
  Answers& answers_;
  LocalCommands& locals_;
  ClientTracking& tracking_;
  const command::CommandSpec* const exec_;
};

}  // namespace kvorum::server

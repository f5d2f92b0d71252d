// Transactions: WATCH, the queue of MULTI, and the start of EXEC, which reads on the loop's view or
// sends the transaction to the log. TransactionReplies finishes it. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/client/dispatch/pipelining.h"
#include "server/client/dispatch/queued_replies.h"
#include "server/client/dispatch/watch_renewal.h"

namespace kvorum::server {

// Whether EXEC would only report that the transaction is discarded.
inline bool will_abort(const Session& session) {
  return session.transaction.broken || session.watched.refused;
}

// Whether the transaction has nothing but messages, PING and the like.
bool only_publishes(const Session& session);
// Ends the transaction. Returns the error with the reason, in Redis' words.
std::string abort_transaction(Session& session, std::string_view why);

class Transactions {
 public:
  Transactions(LoopContext& context, Answers& answers, ShortReads& short_reads,
               WriteBatcher& batcher, Pipelining& pipelining, TransactionReplies& replies,
               QueuedReplies& queued, const Users& users, ClientTracking& tracking,
               BlockedWrites& blocked)
      : context_(context),
        answers_(answers),
        short_reads_(short_reads),
        batcher_(batcher),
        pipelining_(pipelining),
        replies_(replies),
        queued_(queued),
        users_(users),
        tracking_(tracking),
        blocked_(blocked),
        renewal_(context.sessions, short_reads),
        exec_(context.node.table.find_name("exec")) {}

  // These write the reply.
  void watch(ClientContext& client, command::Args keys);
  void queue(Session& session, const Call& call, bool logs_in);
  // Only after has_room().
  void execute(ClientContext& client);

  // False if EXEC has to wait until it may be sent for replication.
  bool has_room(Session& session);
  // Whether EXEC is sent like a single write: behind other requests, and without a read point.
  bool is_sent_at_once(const Session& session);
  // Instead of execute(), if the transaction only reads and rides with a batch. False: it does not.
  bool ride(Session& session, const Call& call);

  // Call this several times a second.
  void tick() { renewal_.tick(); }
  // How many sessions watch keys.
  size_t watching() { return renewal_.watching_sessions().size(); }

 private:
  std::string watch_refusal(const Session& session, command::Args keys) const;
  std::string add_to_queue(Session& session, const Call& call, bool logs_in);
  std::string send_refusal(const Session& session) const;
  void log_preceding_messages(std::vector<QueuedCommand>& commands);
  RunningTransaction begin(Session& session);
  void keep(Session& session, RunningTransaction running);
  void send(Session& session, RunningTransaction running, uint64_t handled_bytes);
  void read(ClientContext& client, RunningTransaction running);
  command::ArgumentLimits limits() const {
    return context_.limits(context_.feature_level()).arguments();
  }

  LoopContext& context_;
  Answers& answers_;
  ShortReads& short_reads_;
  WriteBatcher& batcher_;
  Pipelining& pipelining_;
  TransactionReplies& replies_;
  QueuedReplies& queued_;
  const Users& users_;
  ClientTracking& tracking_;
  BlockedWrites& blocked_;
  WatchRenewal renewal_;
  const command::CommandSpec* const exec_;
};

}  // namespace kvorum::server

// Transactions: WATCH, the queue of MULTI, and the start of EXEC, which reads on the loop's view or
// sends the transaction to the log. TransactionReplies finishes it. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/client/dispatch/short_reads.h"
#include "server/client/dispatch/transaction_replies.h"

namespace kvorum::server {

// Whether EXEC would only report that the transaction is discarded.
inline bool will_abort(const Session& session) {
  return session.transaction.broken || session.watch_refused;
}

// Ends the transaction. Returns the error with the reason, in Redis' words.
std::string abort_transaction(Session& session, std::string_view why);

class Transactions {
 public:
  Transactions(ClientLoop& loop, LoopContext& context, Answers& answers, ShortReads& short_reads,
               TransactionReplies& replies);

  // These write the reply.
  void watch(ClientContext& client, command::Args keys);
  void queue(Session& session, const Call& call, bool logs_in);
  // Only after has_room().
  void execute(ClientContext& client);

  // False if EXEC has to wait until it may be sent for replication.
  bool has_room(Session& session);

 private:
  std::string watch_refusal(const Session& session, command::Args keys) const;
  std::string add_to_queue(Session& session, const Call& call, bool logs_in);
  std::string send_refusal(const Session& session) const;
  void send(Session& session, RunningTransaction running, uint64_t handled_bytes);
  void read(ClientContext& client, RunningTransaction running);
  command::ArgumentLimits limits() const {
    return context_.limits(context_.feature_level()).arguments();
  }

  ClientLoop& loop_;
  LoopContext& context_;
  Answers& answers_;
  ShortReads& short_reads_;
  TransactionReplies& replies_;
  const command::CommandSpec* const exec_;
};

}  // namespace kvorum::server

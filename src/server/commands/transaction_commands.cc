// MULTI, EXEC, DISCARD, WATCH, UNWATCH.

#include "server/client/client_context.h"
#include "server/client/dispatch/transactions.h"
#include "server/commands/command_rows.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void multi(ClientContext& client, Args) {
  QueuedTransaction& transaction = client.session().transaction;
  if (transaction.open) return client.reply().error("ERR MULTI calls can not be nested");
  transaction.open = true;
  client.reply().ok();
}

void exec(ClientContext& client, Args) {
  client.loop().part<Transactions>().execute(client);
}

void discard(ClientContext& client, Args) {
  Session& session = client.session();
  if (!session.transaction.open) return client.reply().error("ERR DISCARD without MULTI");
  session.end_transaction();
  client.reply().ok();
}

void watch(ClientContext& client, Args args) {
  if (client.session().transaction.open) {
    return client.reply().error("ERR WATCH inside MULTI is not allowed");
  }
  client.loop().part<Transactions>().watch(client, args.subspan(1));
}

void unwatch(ClientContext& client, Args) {
  client.session().watched.clear();
  client.reply().ok();
}

constexpr uint32_t kTransactionFlags =
    command::kFlagNoScript | command::kFlagSetsSession | kLoadingStale;
constexpr LocalFamily kUnwatch{"transactions", "@fast @transaction",
                               kTransactionFlags | command::kFlagFast};
constexpr LocalFamily kTransaction = kUnwatch.never_queued();
constexpr LocalFamily kExec =
    LocalFamily{"transactions", "@slow @transaction", kTransactionFlags | command::kFlagNoSlowlog}
        .never_queued();
constexpr LocalFamily kWatch =
    LocalFamily{kUnwatch.group, kUnwatch.categories, kUnwatch.flags, {1, -1, 1}}.never_queued();

constexpr CommandSpec kTransactionRows[] = {
    // If a joining node refused MULTI, the commands after it could run one by one.
    local_row(kTransaction.independent().while_joining(), "multi", 1, "1.2.0", "O(1)",
              "Mark the start of a transaction block", "", multi),
    local_row(kExec.as(command::Role::kExec), "exec", 1, "1.2.0",
              "Depends on commands in the transaction", "Execute all commands issued after MULTI",
              "", exec),
    local_row(kTransaction.independent().while_joining(), "discard", 1, "2.0.0",
              "O(N), when N is the number of queued commands",
              "Discard all commands issued after MULTI", "", discard),
    local_row(kWatch.as(command::Role::kWatch), "watch", -2, "2.2.0", "O(1) for every key.",
              "Watch the given keys to determine execution of the MULTI/EXEC block",
              "key [key ...]", watch),
    local_row(kUnwatch.independent().while_joining(), "unwatch", 1, "2.2.0", "O(1)",
              "Forget about all watched keys", "", unwatch),
};

}  // namespace

std::span<const CommandSpec> transaction_commands() {
  return kTransactionRows;
}

}  // namespace kvorum::server

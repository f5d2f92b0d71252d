// REPLCONF, SYNC and PSYNC, as far as `redis-cli --rdb` needs them.

#include "command/parse.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/rdb/rdb_download.h"

namespace kvorum::server {

namespace {

// With this code a replica tries again once a second. After ERR it would reconnect without a pause.
void refuse_replica(ClientContext& client, command::Args) {
  client.reply().error(
      "NOMASTERLINK kvorum does not replicate to Redis: take a copy with redis-cli --rdb (6.2 or "
      "later), or "
      "add a kvorum node with --join");
}

void configure_sync(ClientContext& client, command::Args args) {
  if (args.size() % 2 == 0) return client.reply().error(command::errors::kSyntax);
  Session& session = client.session();
  for (size_t i = 1; i < args.size(); i += 2) {
    const std::string_view value = args[i + 1];
    if (same_word(args[i], "rdb-only")) {
      if (value != "0" && value != "1") return client.reply().error(command::errors::kSyntax);
      session.rdb.wanted = value == "1";
    } else if (same_word(args[i], "rdb-filter-only")) {
      if (!same_word(value, "functions")) return client.reply().error(command::errors::kSyntax);
      session.rdb.functions_only = true;
    } else if (!same_word(args[i], "capa")) {
      return refuse_replica(client, args);
    }
  }
  client.reply().ok();
}

// A replica that sends SYNC would load the file and then miss all changes.
void send_rdb_file(ClientContext& client, command::Args args) {
  if (!client.session().rdb.wanted) return refuse_replica(client, args);
  start_rdb_download(client);
}

constexpr command::CommandSpec kSyncRows[] = {
    local_row(kServerAdmin.with(kLoadingStale | command::kFlagNeedsConnection), "replconf", -1,
              "3.0.0", "O(1)", "Choose what SYNC sends", "[option value [option value ...]]",
              configure_sync),
    local_row(kServerAdmin.with(command::kFlagNoMulti | command::kFlagNeedsConnection)
                  .needs(command::Needs::kAllWrites),
              "sync", 1, "1.0.0", "O(N) where N is the size of the data",
              "Send all data as an RDB file", "", send_rdb_file),
    local_row(kServerAdmin.with(command::kFlagNoMulti | command::kFlagNeedsConnection), "psync", -3,
              "2.8.0", "O(1)", "Tell a Redis replica that it can't follow this node",
              "replicationid offset:integer", refuse_replica),
};

}  // namespace

std::span<const command::CommandSpec> sync_commands() {
  return kSyncRows;
}

}  // namespace kvorum::server

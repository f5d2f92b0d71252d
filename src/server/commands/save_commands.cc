// LASTSAVE, SAVE, BGSAVE, BGREWRITEAOF, SHUTDOWN. They take a checkpoint. In place of Redis, they
// write Redis' files too.

#include <algorithm>
#include <array>

#include "replica/snapshotter.h"
#include "server/client/client_context.h"
#include "server/client/text.h"
#include "server/commands/command_rows.h"
#include "server/commands/shared_steps.h"
#include "server/node_services.h"
#include "server/rdb/dump_saver.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::CommandSpec;

void lastsave(ClientContext& client, Args) {
  const NodeServices& node = client.node();
  const uint64_t time = node.dump_saver != nullptr ? node.dump_saver->saved_unix_s()
                                                   : node.state.checkpoint_unix_s.load();
  client.reply().integer(static_cast<int64_t>(time));
}

void save(ClientContext& client, Args) {
  const auto answer = answer_after_disk(client);
  DumpSaver* const saver = client.node().dump_saver;
  if (saver == nullptr) return client.node().snapshotter.post_checkpoint(answer);
  client.node().snapshotter.post_checkpoint({});
  saver->save(answer);
}

void cancel_bgsave(ClientContext& client) {
  DumpSaver* const saver = client.node().dump_saver;
  if (saver != nullptr && saver->cancel()) {
    return client.reply().simple("Background saving cancelled");
  }
  client.reply().error(
      saver == nullptr && client.node().state.checkpoint_running.load()
          ? "ERR a checkpoint cannot be cancelled: wait until INFO shows rdb_bgsave_in_progress:0"
          : "ERR Background saving is currently not in progress or scheduled");
}

void bgsave(ClientContext& client, Args args) {
  if (args.size() == 2 && same_word(args[1], "cancel")) return cancel_bgsave(client);
  if (args.size() > 2 || (args.size() == 2 && !same_word(args[1], "schedule"))) {
    return client.reply().error("ERR syntax error");
  }
  DumpSaver* const saver = client.node().dump_saver;
  if (saver != nullptr && !saver->save_in_background()) {
    return client.reply().error("ERR Background save already in progress");
  }
  client.node().snapshotter.post_checkpoint({});
  client.reply().simple("Background saving started");
}

// A checkpoint is also what lets the log become shorter.
void bgrewriteaof(ClientContext& client, Args) {
  DumpSaver* const saver = client.node().dump_saver;
  if (saver != nullptr && !saver->rewrite_aof()) {
    return client.reply().error("ERR Background append only file rewriting already in progress");
  }
  client.node().snapshotter.post_checkpoint({});
  client.reply().simple("Background append only file rewriting started");
}

// As in Redis, the node keeps running if it cannot write its files. It serves clients until then,
// and writes the files once more at its end if they have changed the data.
void save_and_shut_down(ClientContext& client, ShutdownMode mode) {
  const auto on_loop = [mode, session = client.session().reference()](LoopServices& loop) {
    if (Session* asker = loop.part<SessionTable>().find(session))
      asker->departure.stops_node = true;
    loop.node().shutdown(mode);
  };
  client.node().dump_saver->prepare_finish(
      saves_dump(mode),
      [on_loop, &loop = client.loop(), responder = client.reply_later()](const Status& saved) {
        if (saved) return loop.post_task(on_loop);
        responder.error("ERR Errors trying to SHUTDOWN. Check logs.");
      });
}

// SHUTDOWN [NOSAVE | SAVE] [NOW] [FORCE] [ABORT]. Nothing acknowledged is lost either way: NOSAVE
// only skips the checkpoint and the dump, and the next start replays the log. Valkey's SAFE and
// FAILOVER ask for what a leader always does: it hands over first.
void shutdown(ClientContext& client, Args args) {
  const auto has = [args](std::string_view word) {
    return std::ranges::any_of(args.subspan(1), [word](auto arg) { return same_word(arg, word); });
  };
  constexpr std::array kWords{"nosave", "save", "abort", "now", "force", "safe", "failover"};
  const bool are_known = std::ranges::all_of(args.subspan(1), [&](std::string_view arg) {
    return std::ranges::any_of(kWords, [arg](const char* word) { return same_word(arg, word); });
  });
  if (!are_known || (has("abort") && args.size() > 2) || (has("save") && has("nosave"))) {
    return client.reply().error("ERR syntax error");
  }
  if (has("abort")) return client.reply().error("ERR No shutdown in progress.");
  ShutdownMode mode = has("save") ? ShutdownMode::kSave : ShutdownMode::kCheckpoint;
  if (has("nosave")) mode = ShutdownMode::kNoCheckpoint;
  const NodeServices& node = client.node();
  if (node.dump_saver != nullptr && node.dump_saver->is_started()) {
    if (!has("force") && !has("nosave")) return save_and_shut_down(client, mode);
    node.dump_saver->force_finish();
  }
  client.reply_later();
  client.session().departure.stops_node = true;
  node.shutdown(mode);
}

constexpr command::Waiver kBgsaveWaiver{
    [](Args args) { return args.size() == 2 && same_word(args[1], "cancel"); },
    "No dump was written, because it could lack acknowledged writes"};

// `needs` is for the commands whose file is a backup.
constexpr std::array<CommandSpec, 5> save_rows(command::Needs needs) {
  constexpr std::string_view kCost =
      "O(N) where N is what changed since the last checkpoint, or all data in place of Redis";
  return {
      local_row({"server", "@admin @fast @dangerous", kLoadingStale | command::kFlagFast},
                "lastsave", 1, "1.0.0", "O(1)",
                "Get the UNIX time stamp of the last successful save to disk", "", lastsave),
      local_row(kServerAdmin.with(command::kFlagNoMulti).needs(needs), "save", 1, "1.0.0", kCost,
                "Take a checkpoint, and in place of Redis write the dump", "", save),
      local_row(kServerAdmin.needs(needs, &kBgsaveWaiver), "bgsave", -1, "1.0.0", "O(1)",
                "Do the same as SAVE in the background", "[SCHEDULE | CANCEL]", bgsave),
      local_row(kServerAdmin.needs(needs), "bgrewriteaof", 1, "1.0.0", "O(1)",
                "Take a checkpoint in the background, and in place of Redis write the append-only "
                "file",
                "", bgrewriteaof),
      local_row(kServerAdmin.with(kLoadingStale | command::kFlagNoMulti), "shutdown", -1, "1.0.0",
                kCost, "Take a checkpoint and shut down the server",
                "[NOSAVE | SAVE] [NOW] [FORCE] [SAFE] [FAILOVER] [ABORT]", shutdown),
  };
}

constexpr std::array kCheckpointRows = save_rows(command::Needs::kNothing);
constexpr std::array kDumpRows = save_rows(command::Needs::kAllWrites);

}  // namespace

void note_refused_save(DumpSaver& saver, const CommandSpec& spec) {
  if (std::ranges::count(kDumpRows, spec.name, &CommandSpec::name) == 0) return;
  saver.note_refusal(spec.name == "bgrewriteaof");
}

std::span<const CommandSpec> save_commands(Saves saves) {
  return saves == Saves::kRedisFiles ? kDumpRows : kCheckpointRows;
}

}  // namespace kvorum::server

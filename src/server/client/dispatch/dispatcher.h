// Dispatcher: decides what happens to each parsed command of a session. The command is refused,
// queued, run on the loop's view, sent for replication, run locally, or left in the input to be
// tried again. Owned by a client loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "command/qualified_command.h"
#include "command/spec.h"
#include "server/client/client_context.h"
#include "server/client/dispatch/writing_scripts.h"
#include "server/client/local_reader.h"
#include "server/client/long_reads.h"
#include "server/client/write_batcher.h"
#include "server/client/write_load.h"
#include "server/loop_stats.h"
#include "server/node_services.h"
#include "server/session/loop_context.h"
#include "server/session/session.h"
#include "server/watch/miss_notices.h"
#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::server {

// kWait: nothing happened. The command stays in the input and is tried again when the session is
// resumed.
enum class Verdict : uint8_t { kDone, kWait };

inline constexpr std::string_view kNoSpace =
    "NOSPACE the disk is full: delete data or add space; until then, writes are refused";

class Dispatcher {
 public:
  Dispatcher(ClientLoop& loop, LoopContext& context);

  // Runs the command at the current position of Session::input.
  Verdict run(Session& session, command::Args args);

  // EXEC and WATCH, called by their rows. Both write the reply.
  void execute_transaction(ClientContext& client);
  void watch(ClientContext& client, command::Args keys);
  // The reply to a deferred command has arrived. If the command belongs to a transaction, the
  // transaction continues.
  void deferred_done(Session& session, std::string_view reply);
  // The reply to one item of a batch has arrived.
  void write_done(Session& session, const WriteTarget& target, const WriteReply& reply);
  // The session's long read is back.
  void long_read_done(Session& session, LongRead& read);

  // Call this before running commands that arrived together.
  void begin_commands();
  // Whether reads have taken so long that other connections should be served first.
  bool has_read_enough() const { return read_budget_.empty(); }
  void finish_turn();

  // Null if clients cannot send such a command.
  const command::CommandSpec* find_row(command::Args args) const;
  WriteBatcher& writes() { return writes_; }
  LocalReader& reader() { return reader_; }
  uint64_t next_random();

 private:
  struct Row {
    const command::CommandSpec* spec = nullptr;
    command::Args args;
  };
  enum class Looked : uint8_t { kWhole, kViewLost, kTooLong };
  // What must go through the log for a script that was tried on a view: its source, or its call.
  enum class ScriptNeed : uint8_t { kNothing, kStore, kSend };

  // Why the session's current state forbids the command; empty if it may run.
  std::string refusal(const Session& session, const Row& row) const;
  Verdict refuse(Session& session, const Row& row, std::string_view error);
  Verdict deny(Session& session, const Row& row, const command::acl::Denial& denial);
  bool queues(const Session& session, const Row& row) const;
  Verdict queue(Session& session, const Row& row);
  Verdict run_row(Session& session, const Row& row);
  Verdict run_shown(Session& session, const Row& row);
  Verdict run_read(Session& session, const Row& row);
  template <class Read>
  Looked read_here(const Session& session, const Read& read);
  bool wait_for_more(Session& session, const Row& row, size_t reply_at);
  size_t reply_bytes_here() const;
  Verdict run_long_read(Session& session, const Row& row);
  bool pass_on(Session& session, std::unique_ptr<LongRead> read);
  void long_command_done(Session& session, LongRead& read);
  void long_transaction_done(Session& session, LongRead& read);
  Verdict run_write(Session& session, const Row& row);
  Verdict wait_for_room(Session& session, const Row& row);
  bool times_out(Session& session, const Row& row);
  void send_write(Session& session, const Row& row, uint64_t handled);
  Verdict run_blocking(Session& session, const Row& row, uint64_t handled);
  Verdict run_local(Session& session, const Row& row);

  Verdict run_script(Session& session, const Row& row);
  bool script_wants_to_write(const Session& session, const Row& row);
  ScriptNeed need_of_script(const Session& session, const Row& row) const;
  Verdict store_script(Session& session, const Row& row);
  Verdict send_script(Session& session, const Row& row);
  void send_long_script(Session& session, const Row& row, const command::ScriptTrace& tried);
  bool wants_script_arguments(const Session& session) const;
  void report_scripts(Session& session, const command::ScriptTrace& trace,
                      const command::ReachedRevision& reached);

  command::ArgumentLimits limits() const;
  // Whether EXEC would only report that the transaction is discarded.
  static bool will_abort(const Session& session);
  // Whether EXEC may be sent for replication now.
  bool has_room_for_transaction(Session& session);
  WriteLoad load_of(const Row& row);
  bool needs_read_point(const Session& session, const Row& row) const;
  std::string staleness(const Session& session) const;
  bool may_read(const Session& session) const;
  Verdict hold_read(Session& session, const Row& row);
  bool needs_current_users(const Session& session, const Row& row) const;
  bool logs_in(const Row& row) const;
  bool paused(const command::CommandSpec& spec, const Session& session) const;
  command::Keyspace keys_of(const command::DataView& view);
  static uint32_t database_of(const Session& session);
  void read_transaction(ClientContext& client, RunningTransaction running);
  bool answer_transaction(Session& session, RunningTransaction running, uint64_t revision);
  bool continue_transaction(Session& session);
  void note_read(Session& session, const QueuedCommand& queued, EventId seen);
  void send_transaction(Session& session, RunningTransaction running, uint64_t handled_bytes);
  static std::string abort_transaction(Session& session, std::string_view why);
  std::string transaction_refusal(const Session& session) const;
  std::string watch_refusal(const Session& session, command::Args keys) const;
  static void end_caching(Session& session, const command::CommandSpec* spec);
  Monotonic lap();
  void account(Session& session, const Row& row, std::string_view reply);
  void account(Session& session, const Row& row, std::string_view reply, Monotonic elapsed);
  void after_command(Session& session, const Row& row);
  std::string& output(Session& session);

  ClientLoop& loop_;
  const LoopContext& context_;
  NodeServices& node_;
  LoopStats& stats_;
  LocalReader reader_;
  WriteBatcher writes_;
  MissNotices misses_;
  ReadBudget read_budget_;
  WritingScripts writing_scripts_;
  command::ScriptTrace trace_;  // of the script that ran last on the loop's view
  uint64_t random_;
  // When the previous command ended, which is also when the current one began. So many small
  // commands need only one clock reading each. 0 if unknown.
  Monotonic lap_{0};
  std::string scratch_;
  command::QualifiedCommand qualified_;
  const command::CommandSpec* const exec_;
  const command::CommandSpec* const watch_;
  const command::CommandSpec* const auth_;
  const command::CommandSpec* const hello_;
};

}  // namespace kvorum::server

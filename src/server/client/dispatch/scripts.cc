// The part of Dispatcher that decides where a script runs. It is tried as a read. If it wants to
// write, it is sent to the log, and begins again there. That is correct for any script.

#include <variant>

#include "base/logger.h"
#include "net/connection.h"
#include "server/client/client_loop.h"
#include "server/client/disk_admission.h"
#include "server/client/dispatch/dispatcher.h"
#include "server/client/transaction_reads.h"

namespace kvorum::server {

namespace {

bool may_be_logged(const command::CommandSpec& spec) {
  return std::holds_alternative<command::Write>(spec.handler);
}

void log_script_line(const command::ScriptTrace::LogLine& line) {
  using enum command::ScriptTrace::LogLine::Level;
  if (line.level == kWarning) return log_warning("script: {}", line.text);
  if (line.level == kNotice) return log_info("script: {}", line.text);
  log_debug("script: {}", line.text);
}

}  // namespace

// A read has to wait for the writes before it, and perhaps for a read point. A script that has
// written before is spared both if it can be. Nor should stale data make it decide not to write.
Verdict Dispatcher::run_script(Session& session, const Row& row) {
  const bool pipelined = session.writes_in_flight > 0;
  const bool eventual = session.consistency == Consistency::kEventual;
  if (may_be_logged(*row.spec) && writing_scripts_.contains(row.args) &&
      !node_.state.refuses_writes()) {
    const bool sends = pipelined || eventual || writing_scripts_.keeps_writing(row.args) ||
                       (!may_read(session) && script_wants_to_write(session, row));
    if (sends) return run_write(session, row);
  }
  return pipelined ? Verdict::kWait : run_read(session, row);
}

Dispatcher::ScriptNeed Dispatcher::need_of_script(const Session& session, const Row& row) const {
  if (trace_.wants_to_write) return ScriptNeed::kSend;
  if (!trace_.not_stored && !trace_.not_found) return ScriptNeed::kNothing;
  const bool writes_work = node_.state.leader_id.load() != 0 && !node_.state.refuses_writes();
  if (!writes_work) return ScriptNeed::kNothing;
  if (trace_.not_stored) {
    const bool tried = session.script_stored_at == session.input.command_end;
    return tried ? ScriptNeed::kNothing : ScriptNeed::kStore;
  }
  // It may have been loaded on another node a moment ago.
  const bool may_lag = session.consistency == Consistency::kEventual && may_be_logged(*row.spec);
  return may_lag ? ScriptNeed::kSend : ScriptNeed::kNothing;
}

// After EVAL, clients expect EVALSHA to work. The command runs again once that is so. Only an
// eventual read does not wait, because it must work without a majority.
Verdict Dispatcher::store_script(Session& session, const Row& row) {
  const bool waits = session.consistency != Consistency::kEventual;
  const uint64_t handled = row.args[1].size();
  const bool has_room = !writes_.congested() && writes_.has_room_for(handled);
  if (waits && !has_room) {
    loop_.waits().wait_for_writes(session);
    return Verdict::kWait;
  }
  session.script_stored_at = session.input.command_end;
  const std::string_view args[] = {"script", "cache", row.args[1]};
  const WriteTarget target{session.slot, waits ? session.id : 0, true, false,
                           node_.table.find(args)};
  if (has_room) writes_.add(target, session.protocol, args, handled);
  if (!waits) return run_read(session, row);
  ++session.writes_in_flight;
  return Verdict::kWait;
}

Verdict Dispatcher::send_script(Session& session, const Row& row) {
  const bool admitted = disk_admits(node_.state, trace_);
  trace_.begin(false);
  if (admitted) return run_write(session, row);
  return session.writes_in_flight > 0 ? Verdict::kWait : refuse(session, row, kNoSpace);
}

// The command has left the input, so it cannot wait for room. Long reads end one at a time.
void Dispatcher::send_long_script(Session& session, const Row& row,
                                  const command::ScriptTrace& tried) {
  size_t bytes = 0;
  for (std::string_view arg : row.args) bytes += arg.size() + sizeof(uint32_t);
  const bool too_long = bytes > kWriteBytesMax;
  if (too_long || !disk_admits(node_.state, tried)) {
    refuse(session, row, too_long ? kTooLongToWrite : kNoSpace);
    return;
  }
  send_write(session, row, load_of(row).bytes());
  session.end_skipping();
}

bool Dispatcher::wants_script_arguments(const Session& session) const {
  return session.tracking != nullptr || node_.monitors.load(std::memory_order_relaxed) > 0;
}

// Call this after the reply was written.
void Dispatcher::report_scripts(Session& session, const command::ScriptTrace& trace,
                                const command::ReachedRevision& reached) {
  for (const command::ScriptTrace::LogLine& line : trace.log) log_script_line(line);
  for (const command::acl::Denial& denial : trace.denials) {
    loop_.users().note_denial(session, session.account->user.name, denial, "lua");
  }
  for (const command::ScriptTrace::Call& call : trace.calls) {
    // Scripts have rows of their own for local commands.
    const bool is_ours = !call.spec->group.empty();
    CommandStats& stats =
        stats_.by_command[is_ours ? call.spec : node_.table.find_name(call.spec->name)];
    ++stats_.commands;
    ++stats.calls;  // the script's duration includes theirs
    stats.failed += call.failed ? 1 : 0;
    if (call.args.empty()) continue;
    const std::vector<std::string_view> args(call.args.begin(), call.args.end());
    if (node_.monitors.load(std::memory_order_relaxed) > 0) {
      loop_.monitors().show(call.database, "lua", *call.spec, args);
    }
    if (session.tracking != nullptr) {
      loop_.tracking().note_read(session, *call.spec, args, seen_after(reached, call.changes));
    }
  }
}

}  // namespace kvorum::server

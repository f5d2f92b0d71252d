#include "server/client/dispatch/answers.h"

#include <vector>

#include "base/logger.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/dispatch/transaction_reads.h"
#include "server/client/introspection/monitors.h"
#include "server/client/introspection/slow_notes.h"
#include "server/client/users/users.h"

namespace kvorum::server {

namespace {

void log_script_line(const command::ScriptTrace::LogLine& line) {
  using enum command::ScriptTrace::LogLine::Level;
  if (line.level == kWarning) return log_warning("script: {}", line.text);
  if (line.level == kNotice) return log_info("script: {}", line.text);
  log_debug("script: {}", line.text);
}

bool reaches_threshold(size_t bytes, int64_t threshold) {
  return static_cast<int64_t>(bytes) >= threshold && threshold >= 0 && bytes > 0;
}

}  // namespace

Verdict Answers::refuse(Session& session, const Call& call, std::string_view error) {
  if (session.transaction.open) session.transaction.broken = true;
  if (call.spec != nullptr) ++stats_.by_command[call.spec].rejected;
  std::string& out = output(session);
  size_t before = out.size();
  resp::ReplyWriter(out, session.protocol).error(error);
  stats_.note_error(std::string_view(out).substr(before));
  ++stats_.commands;
  session.end_skipping();
  if (session.tracking != nullptr) end_caching(session, call.spec);
  return Verdict::kDone;
}

void Answers::account(Session& session, const Call& call, std::string_view reply) {
  const Monotonic ended = node_.clock.monotonic();
  account(session, call, reply, ended - std::exchange(lap_, ended));
}

void Answers::account(Session& session, const Call& call, std::string_view reply,
                      Monotonic elapsed) {
  CommandStats& stats = stats_.by_command[call.spec];
  stats.note_call(elapsed);
  if (reply.starts_with('-')) {
    ++stats.failed;
    stats_.note_error(reply);
  }
  // TransactionReplies measures the reply to EXEC.
  if (!call.is(command::Role::kExec)) measure_reply(session, call, reply.size());
  if (elapsed.count() >= node_.state.slow_command_ns.load(std::memory_order_relaxed)) {
    note_slow_command(context_, session, *call.spec, call.args, elapsed);
  }
}

void Answers::send_of_write(Session& session, const WriteReply& reply) {
  const bool is_alone = reply.buffer != nullptr && reply.buffer->data() == reply.bytes.data() &&
                        reply.buffer->size() == reply.bytes.size();
  if (!is_alone || reply.bytes.size() <= reply_bytes_max(context_.config())) {
    return send(session, std::string_view(reply.bytes));
  }
  session.connection->send_shared(net::SharedBytes(reply.owner, reply.buffer));
}

void Answers::measure_request(const Session& session, const Call& call) const {
  const size_t bytes = session.input.command_end - session.input.next;
  if (!reaches_threshold(bytes, context_.config().commandlog.request_bytes)) return;
  note_large(context_, session, *call.spec, call.args, replica::kEventLargeRequest, bytes);
}

void Answers::measure_reply(const Session& session, const Call& call, size_t bytes) const {
  if (!reaches_threshold(bytes, context_.config().commandlog.reply_bytes)) return;
  note_large(context_, session, *call.spec, call.args, replica::kEventLargeReply, bytes);
}

void Answers::measure_later_reply(const Session& session, size_t bytes) const {
  const command::CommandSpec* spec = node_.table.find_name(session.info.last_command);
  if (spec != nullptr) measure_reply(session, {spec, {}}, bytes);
}

bool Answers::wants_script_arguments(const Session& session) const {
  return session.tracking != nullptr || node_.monitors.load(std::memory_order_relaxed) > 0;
}

void Answers::account_scripts(Session& session, const command::ScriptTrace& trace,
                              const command::ReachedRevision& reached) {
  for (const command::ScriptTrace::LogLine& line : trace.log) log_script_line(line);
  for (const command::acl::Denial& denial : trace.denials) {
    users_.note_denial(session, session.account->user.name, denial, "lua");
  }
  for (const command::ScriptTrace::Call& call : trace.calls) {
    // Scripts have rows of their own for local commands.
    const bool is_ours = !call.spec->group.empty();
    CommandStats& stats =
        stats_.by_command[is_ours ? call.spec : node_.table.find_name(call.spec->name)];
    stats_.commands += call.times;
    stats.calls += call.times;  // the script's duration includes theirs
    stats.failed += call.failed ? call.times : 0;
    if (call.args.empty()) continue;
    const std::vector<std::string_view> args(call.args.begin(), call.args.end());
    if (node_.monitors.load(std::memory_order_relaxed) > 0) {
      monitors_.show(call.database, "lua", *call.spec, args);
    }
    if (session.tracking != nullptr) {
      const EventId seen = seen_after(reached, call.changes);
      tracking_.note_read(session, *call.spec, args, seen);
      tracking_.note_keys(session, {call.declared_keys.begin(), call.declared_keys.end()}, seen);
    }
  }
  if (trace.calls_without_arguments > 0 && node_.monitors.load(std::memory_order_relaxed) > 0) {
    monitors_.show_omitted(trace.calls.back().database, trace.calls_without_arguments);
  }
  if (trace.lacks_reads && session.tracking != nullptr) tracking_.note_unknown_reads(session);
}

void end_caching(Session& session, const command::CommandSpec* spec) {
  if (session.transaction.open || session.running || session.requests.has_long_read()) return;
  if (spec != nullptr && spec->name.starts_with("client|")) return;
  session.tracking->caching = false;
}

}  // namespace kvorum::server

#include "server/client/dispatch/write_commands.h"

#include <variant>

#include "base/check.h"
#include "command/brief.h"
#include "command/executable.h"
#include "server/client/client_loop.h"
#include "server/client/disk_admission.h"
#include "server/client_memory.h"

namespace kvorum::server {

bool is_blocking(const Call& call) {
  const auto* write = std::get_if<command::Write>(&call.spec->handler);
  if (write == nullptr || write->blocking == nullptr) return false;
  return write->blocking->waits == nullptr || write->blocking->waits(call.args);
}

Verdict WriteCommands::run(Session& session, const Call& call) {
  if (batcher_.congested()) return holds_.until_room(session, call);
  if (session.writes_in_flight * call.args.size() >= kWordsWhileShortMax &&
      context_.node.state.short_of_disk()) {
    return Verdict::kWait;
  }
  const uint32_t level = context_.feature_level();
  const uint64_t bytes = session.input.command_end - session.input.next;
  if (const std::string_view why = length_refusal(bytes, context_.config(), level); !why.empty()) {
    return answers_.refuse_in_turn(session, call, why);
  }
  error_.clear();
  resp::ReplyWriter error(error_, session.protocol);
  if (!command::admissible(*call.spec, call.args, context_.limits(level).arguments(), error)) {
    if (session.writes_in_flight > 0) return Verdict::kWait;
    if (!session.silent()) session.connection->out().append(error_);
    context_.stats.note_error(error_);
    ++context_.stats.by_command[call.spec].failed;
    return Verdict::kDone;
  }
  const WriteLoad load = load_of(call);
  if (load.returned > 0 && load.returned > context_.limits(level).reply_bytes()) {
    return answers_.refuse_in_turn(session, call, kReturnsTooMuch);
  }
  if (!batcher_.has_room_for(load.bytes())) return holds_.until_room(session, call);
  if (is_blocking(call)) {
    start_blocking(session, call, load.bytes());
  } else if (bytes + load.bytes() > kDryRunBytesMax || !dry_runs_.answer(session, call)) {
    send(session, call, load.bytes());
  }
  return Verdict::kDone;
}

WriteLoad WriteCommands::load_of(const Call& call) {
  if (runs_script(*call.spec)) return {.handled = recent_scripts_.handled_bytes(call.args)};
  return write_load(*call.spec, call.args, loop_.reader(), context_.now());
}

void WriteCommands::send(Session& session, const Call& call, uint64_t handled) {
  WriteTarget target{session.slot, session.id, session.silent(), false, call.spec};
  target.brief = command::is_brief(*call.spec, call.args);
  if (checks_permissions_late(*call.spec)) batcher_.restrict_scripts(session.account->permissions);
  if (runs_script(*call.spec)) {
    target.script = WritingScripts::id_of(call.args);
    if (answers_.wants_script_arguments(session)) batcher_.want_script_arguments();
  }
  ++session.writes_in_flight;
  batcher_.add(target, session.protocol, call.args, handled);
}

// The client waits until there is something for it.
void WriteCommands::start_blocking(Session& session, const Call& call, uint64_t handled) {
  answers_.lap();
  std::string& out = answers_.output(session);
  const size_t before = out.size();
  resp::ReplyWriter reply(out, session.protocol);
  ClientContext client(session, loop_, loop_.node(), reply);
  loop_.blocked_writes().start(client, *call.spec, call.args, handled);
  answers_.account(session, call, std::string_view(out).substr(before));
}

void WriteCommands::done(Session& session, const WriteTarget& target, const WriteReply& reply) {
  CHECK(session.writes_in_flight > 0, "a reply for a session that waits for none");
  --session.writes_in_flight;
  if (target.script != 0 && reply.scripts != nullptr) {
    recent_scripts_.note(target.script, *reply.scripts, reply.bytes);
  }
  if (!target.transaction) {
    CommandStats& stats = context_.stats.by_command[target.spec];
    stats.note_call(reply.elapsed);
    if (reply.bytes.starts_with('-')) ++stats.failed;
  }
  if (!target.silent) session.connection->out().append(reply.bytes);
  answers_.measure_reply(session, {target.spec, {}}, reply.bytes.size());
  session.held_replies.write_answered(session.connection->out());
  if (reply.bytes.starts_with('-')) context_.stats.note_error(reply.bytes);
  if (reply.scripts != nullptr) answers_.account_scripts(session, *reply.scripts, reply.reached);
  if (session.tracking == nullptr) return;
  loop_.tracking().note_answered(session, reply.write);
  if (target.script != 0) end_caching(session, target.spec);
}

}  // namespace kvorum::server

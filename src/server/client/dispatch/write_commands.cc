#include "server/client/dispatch/write_commands.h"

#include "command/brief.h"
#include "command/executable.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/client_memory.h"
#include "server/session/authentication.h"
#include "server/writes/auditing.h"
#include "server/writes/disk_admission.h"

namespace kvorum::server {

Verdict WriteCommands::run(Session& session, const Call& call, std::optional<uint64_t> handled) {
  if (const std::optional<Verdict> held = admission_.before_write(session, call)) return *held;
  if (batcher_.congested()) return admission_.until_room(session, call);
  if (session.requests.in_batch() * call.args.size() >= kWordsWhileShortMax &&
      context_.node.state.short_of_disk()) {
    return Verdict::kWait;
  }
  const FeatureLevel level = context_.feature_level();
  const uint64_t bytes = session.input.command_end - session.input.next;
  if (bytes > kWriteBytesMax) return answers_.refuse(session, call, kTooLongToWrite);
  error_.clear();
  resp::ReplyWriter error(error_, session.protocol);
  if (!command::admissible(*call.spec, call.args, context_.limits(level).arguments(), error)) {
    answers_.output(session).append(error_);
    context_.stats.note_error(error_);
    ++context_.stats.by_command[call.spec].failed;
    return Verdict::kDone;
  }
  const WriteLoad load = handled ? WriteLoad{.handled = *handled} : load_of(call);
  if (load.returned > 0 && load.returned > context_.limits(level).reply_bytes()) {
    return answers_.refuse_when_idle(session, call, kReturnsTooMuch);
  }
  if (!batcher_.has_room_for(load.bytes())) return admission_.until_room(session, call);
  if (is_blocking(*call.spec, call.args)) return run_blocking(session, call, load.bytes());
  if (bytes + load.bytes() > kDryRunBytesMax || !dry_runs_.answer(session, call)) {
    send(session, call, load.bytes());
  }
  return Verdict::kDone;
}

WriteLoad WriteCommands::load_of(const Call& call) {
  if (runs_script(*call.spec)) return {.handled = scripts_.handled_bytes(call.args)};
  return write_load(*call.spec, call.args, reader_, context_.now());
}

void WriteCommands::send(Session& session, const Call& call, uint64_t handled) {
  WriteTarget target = pipelining_.enqueue(session, call);
  pipelining_.note_write(session, call, handled + session.input.command_end - session.input.next);
  target.brief = command::is_brief(*call.spec, call.args);
  if (checks_permissions_late(*call.spec)) batcher_.restrict_scripts(session.account->permissions);
  if (runs_script(*call.spec)) {
    target.script = WritingScripts::id_of(call.args);
    if (answers_.wants_script_arguments(session)) batcher_.want_script_arguments();
  }
  blocked_.before_write(*call.spec, call.args, target.chained);
  batcher_.sign(author_of_keys(context_.node, session));
  batcher_.set_caller(caller_of(session));
  batcher_.add(target, session.protocol, call.args, handled);
  blocked_.after_write();
}

// Behind other waiters, a blocking write is only tried for a key that has something on this node.
// So the node must have what was acknowledged. If it lags for too long, the client simply waits.
// Without a leader, it is refused like the first in line.
bool WriteCommands::needs_read_point(const Session& session, const Call& call) const {
  const NodeServices& node = context_.node;
  const bool has_waited = session.input.command_end <= session.deadlines.expired_to;
  return (!has_waited || node.state.leader_id.load() == 0) &&
         !may_read(session, node.state, node.clock) &&
         blocked_.could_overtake(*call.spec, call.args);
}

Verdict WriteCommands::run_blocking(Session& session, const Call& call, uint64_t handled) {
  if (pipelining_.chains(session, call)) {
    send(session, call, handled);
    return Verdict::kDone;
  }
  if (!session.requests.empty()) return Verdict::kWait;
  if (needs_read_point(session, call)) return admission_.until_read_point(session, call);
  answers_.lap();
  std::string& out = answers_.output(session);
  const size_t before = out.size();
  resp::ReplyWriter reply(out, session.protocol);
  ClientContext client = locals_.client(session, reply);
  blocked_.start(client, *call.spec, call.args, handled);
  answers_.account(session, call, std::string_view(out).substr(before));
  return Verdict::kDone;
}

}  // namespace kvorum::server

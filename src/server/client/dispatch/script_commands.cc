#include "server/client/dispatch/script_commands.h"

#include <string>

#include "command/executable.h"
#include "script/commands.h"
#include "server/writes/disk_admission.h"

namespace kvorum::server {
namespace {

// The raft stage refuses the writes of a read-only node, with the right reason.
bool disk_admits_script(const replica::NodeState& state, const command::ScriptTrace& tried,
                        const Call& call) {
  if (state.read_only.load()) return true;
  return disk_admits(state, call.args, tried.denies_oom) &&
         (!state.refuses_writes() || has_room_to_log(state));
}

}  // namespace

// A read has to wait for the writes before it, and perhaps for a read point. A script that has
// written before is spared both if it can be. Nor should stale data make it decide not to write.
Verdict ScriptCommands::run(Session& session, const Call& call) {
  if (is_write(*call.spec)) {
    if (pipelining_.overtakes_message(session, call)) return Verdict::kWait;
  } else if (pipelining_.wants_to_ride(session) && pipelining_.ride(session, call, {&call, 1})) {
    return Verdict::kDone;
  }
  const bool pipelined = is_behind_requests(session);
  const bool eventual = session.consistency == Consistency::kEventual;
  if (is_write(*call.spec) && recent_.contains(call.args) && !node_.state.refuses_writes()) {
    const bool sends =
        pipelined || eventual || recent_.keeps_writing(call.args) ||
        (!may_read(session, node_.state, node_.clock) && wants_to_write(session, call));
    if (sends) return writes_.run(session, call);
  }
  return pipelined ? run_behind_requests(session, call) : try_as_read(session, call);
}

// Whether the script writes may depend on the writes before it, so it cannot ride. It is logged
// instead, if that spares a later write the wait, and if it is short.
Verdict ScriptCommands::run_behind_requests(Session& session, const Call& call) {
  if (!is_write(*call.spec) || !pipelining_.wants_to_ride(session)) return Verdict::kWait;
  const std::optional<uint64_t> weight = pipelining_.weigh(session, {&call, 1});
  const command::ScriptTrace& tried = pipelining_.trace();
  if (tried.wants_to_write) return writes_.run(session, call);
  return weight ? writes_.run(session, call, weight) : Verdict::kWait;
}

// Tries the script on this node's data, however old they are. Its reply is dropped.
bool ScriptCommands::wants_to_write(const Session& session, const Call& call) {
  command::ScriptTrace trace;
  std::string unused;
  resp::ReplyWriter dropped(unused, resp::Protocol::kResp2, 0);
  short_reads_.read(session, [&](command::Keyspace& keys) {
    keys.script().trace = &trace;
    command::run_read(command::read_of(*call.spec), keys, call.args, dropped);
  });
  short_reads_.misses().forget();
  return trace.wants_to_write;
}

std::optional<bool> ScriptCommands::declares_no_writes(const Call& call) {
  std::optional<bool> declared;
  const bool whole = short_reads_.inspect([&](command::Keyspace& keys) {
    declared = script::declares_no_writes(keys, *call.spec, call.args);
  });
  return whole ? declared : std::nullopt;
}

Verdict ScriptCommands::try_as_read(Session& session, const Call& call) {
  if (const std::optional<Verdict> held = admission_.before_read(session, call)) return *held;
  ReadCommands::Attempt tried = reads_.attempt(session, call, &trace_);
  const Need need = tried.ran ? need_of(session, call) : Need::kNothing;
  if (need == Need::kNothing) {
    if (!tried.is_whole()) trace_.begin(false);
    return reads_.finish(session, call, tried);
  }
  reads_.take_back(tried);
  const bool admitted = disk_admits_script(node_.state, trace_, call);
  trace_.begin(false);
  if (need == Need::kStore) return store(session, call);
  return admitted ? writes_.run(session, call) : answers_.refuse_when_idle(session, call, kNoSpace);
}

ScriptCommands::Need ScriptCommands::need_of(const Session& session, const Call& call) const {
  if (trace_.wants_to_write) return Need::kSend;
  if (!trace_.not_stored && !trace_.not_found) return Need::kNothing;
  const bool writes_work = node_.state.leader_id.load() != 0 && !node_.state.refuses_writes();
  if (!writes_work) return Need::kNothing;
  if (trace_.not_stored) {
    const bool tried = session.pipeline.script_stored_at == session.input.command_end;
    return tried ? Need::kNothing : Need::kStore;
  }
  // It may have been loaded on another node a moment ago.
  const bool may_lag = session.consistency == Consistency::kEventual && is_write(*call.spec);
  return may_lag ? Need::kSend : Need::kNothing;
}

// After EVAL, clients expect EVALSHA to work. The command runs again once that is so. Only an
// eventual read does not wait, because it must work without a majority.
Verdict ScriptCommands::store(Session& session, const Call& call) {
  const bool waits = session.consistency != Consistency::kEventual;
  const uint64_t handled = call.args[1].size();
  const bool has_room = !batcher_.congested() && batcher_.has_room_for(handled);
  if (waits && !has_room) return admission_.until_room(session, call);
  session.pipeline.script_stored_at = session.input.command_end;
  const std::string_view args[] = {"script", "cache", call.args[1]};
  const Call cache{node_.table.find(args), args};
  WriteTarget target =
      waits ? pipelining_.enqueue(session, cache) : WriteTarget{.spec = cache.spec};
  target.silent = true;
  if (has_room) batcher_.add(target, session.protocol, args, handled);
  return waits ? Verdict::kWait : try_as_read(session, call);
}

// The command has left the input, so it cannot wait for room. Few long reads end at a time.
void ScriptCommands::send_long(Session& session, const Call& call,
                               const command::ScriptTrace& tried) {
  size_t bytes = 0;
  for (std::string_view arg : call.args) bytes += arg.size() + sizeof(uint32_t);
  if (bytes > kWriteBytesMax || !disk_admits_script(node_.state, tried, call)) {
    answers_.refuse(session, call, bytes > kWriteBytesMax ? kTooLongToWrite : kNoSpace);
    return;
  }
  writes_.send_now(session, call);
  session.end_skipping();
  if (session.tracking != nullptr) end_caching(session, call.spec);
}

void ScriptCommands::account_trace(Session& session) {
  answers_.account_scripts(session, trace_, {short_reads_.revision()});
  trace_.begin(false);
}

}  // namespace kvorum::server

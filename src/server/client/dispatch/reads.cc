// The part of Dispatcher that runs reads: on the loop's view, or in LongReads if they take long.

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "command/executable.h"
#include "net/connection.h"
#include "server/client/client_loop.h"
#include "server/client/dispatch/dispatcher.h"
#include "server/client/read_rules.h"
#include "server/client/transaction_reads.h"
#include "server/client_memory.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kTooManyLongReads =
    "TRYAGAIN too many reads of very many elements are waiting; nothing was read, try again or "
    "read less at once";
constexpr std::string_view kLongReadOverdue =
    "TRYAGAIN other reads of very many elements took longer than server.request_timeout_ms; "
    "nothing was read, try again or read less at once";

// Why a long read has no replies; empty if it has.
std::string_view refusal_of(const LongRead& read) {
  if (read.outcome == LongRead::Outcome::kViewLost) return kViewLost;
  return read.outcome == LongRead::Outcome::kOverdue ? kLongReadOverdue : std::string_view();
}

}  // namespace

// Calls `read(command::Keyspace&)` on the loop's view.
template <class Read>
Dispatcher::Looked Dispatcher::read_here(const Session& session, const Read& read) {
  bool too_long = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    command::Keyspace keys = keys_of(view);
    keys.set_work_limits(work_limits_of(context_.config()));
    keys.script().user = session.account->restricted();
    read_budget_.limit(keys);
    read(keys);
    read_budget_.count(keys);
    too_long = keys.out_of_steps();
  });
  return too_long ? Looked::kTooLong : whole ? Looked::kWhole : Looked::kViewLost;
}

Verdict Dispatcher::run_read(Session& session, const Row& row) {
  if (!may_read(session)) return hold_read(session, row);
  if (std::string stale = staleness(session); !stale.empty()) return refuse(session, row, stale);
  lap();
  std::string& out = output(session);
  const size_t before = out.size();
  resp::ReplyWriter reply(out, session.protocol, before + reply_bytes_here());
  if (command::admissible(*row.spec, row.args, limits(), reply)) {
    uint64_t hits = 0;
    uint64_t misses = 0;
    const Looked looked = read_here(session, [&](command::Keyspace& keys) {
      out.resize(before);
      if (runs_script(*row.spec)) {
        trace_.begin(wants_script_arguments(session));
        keys.script().trace = &trace_;
      }
      command::run_read(command::read_of(*row.spec), keys, row.args, reply);
      hits = keys.hits();
      misses = keys.misses();
    });
    const ScriptNeed need =
        runs_script(*row.spec) ? need_of_script(session, row) : ScriptNeed::kNothing;
    if (looked != Looked::kWhole || reply.incomplete() || need != ScriptNeed::kNothing) {
      out.resize(before);
      misses_.forget();
      if (need == ScriptNeed::kSend) return send_script(session, row);
      trace_.begin(false);
      if (need == ScriptNeed::kStore) return store_script(session, row);
      if (looked != Looked::kViewLost) return run_long_read(session, row);
      reply.error(kViewLost);
    }
    stats_.keyspace_hits += hits;
    stats_.keyspace_misses += misses;
    misses_.tell();
  }
  if (is_null_reply(std::string_view(out).substr(before))) wait_for_more(session, row, before);
  account(session, row, std::string_view(out).substr(std::min(before, out.size())));
  if (session.tracking != nullptr) {
    loop_.tracking().note_read(session, *row.spec, row.args, last_change_of(reader_.revision()));
  }
  return Verdict::kDone;
}

// Tries the script on this node's data, however old they are. Its reply is dropped.
bool Dispatcher::script_wants_to_write(const Session& session, const Row& row) {
  command::ScriptTrace trace;
  scratch_.clear();
  resp::ReplyWriter dropped(scratch_, resp::Protocol::kResp2, 0);
  read_here(session, [&](command::Keyspace& keys) {
    keys.script().trace = &trace;
    command::run_read(command::read_of(*row.spec), keys, row.args, dropped);
  });
  misses_.forget();
  return trace.wants_to_write;
}

// The read has found nothing. If it may wait for something, its reply, which begins at `reply_at`,
// is taken back. False: it does not wait.
bool Dispatcher::wait_for_more(Session& session, const Row& row, size_t reply_at) {
  const command::WaitingRead* waiting = command::read_of(*row.spec).waiting;
  if (waiting == nullptr || session.input_ended) return false;
  const std::optional<uint64_t> timeout_ms = waiting->timeout_ms(row.args);
  if (!timeout_ms) return false;
  std::string& out = output(session);
  out.resize(std::min(reply_at, out.size()));
  std::vector<std::string> args;
  const bool whole = reader_.look([&](const command::DataView& view) {
    command::Keyspace keys(view, reader_.now(lap()), 0);
    args = waiting->resumed(keys, row.args);
  });
  resp::ReplyWriter reply(out, session.protocol);
  if (!whole) {
    reply.error(kViewLost);
    return true;
  }
  ClientContext client(session, loop_, *this, node_, reply);
  loop_.blocked_reads().start(client, *row.spec, std::move(args), *timeout_ms);
  return true;
}

// Reads for an EXEC that changes nothing.
void Dispatcher::read_transaction(ClientContext& client, RunningTransaction running) {
  Session& session = client.session();
  std::vector<resp::Protocol> protocols = data_protocols(session, loop_.users(), running.commands);
  std::vector<command::Watched> watched = session.watched.take();
  session.unwatch();
  bool unchanged = false;
  uint64_t revision = 0;
  const Looked looked = read_here(session, [&](command::Keyspace& keys) {
    revision = keys.view().applied_state().revision;
    unchanged = read_unless_changed(keys, watched, limits(), running, session.protocol,
                                    reply_bytes_here(), protocols);
  });
  if (looked == Looked::kTooLong || running.cut) {
    misses_.forget();
    auto read = std::make_unique<LongRead>();
    read->is_transaction = true;
    read->commands = std::move(running);
    read->watched = std::move(watched);
    read->protocols = std::move(protocols);
    if (!pass_on(session, std::move(read))) client.reply().error(kTooManyLongReads);
    return;
  }
  misses_.tell();
  if (looked == Looked::kViewLost) return client.reply().error(kViewLost);
  if (!unchanged) return client.reply().null_array();
  answer_transaction(session, std::move(running), revision);
}

// `running` has the replies to its commands on data, which were read at `revision`. False if the
// rest of the reply is still to come.
bool Dispatcher::answer_transaction(Session& session, RunningTransaction running,
                                    uint64_t revision) {
  running.data_seen.assign(running.data_replies.size(), last_change_of(revision));
  running.reached = {revision};
  session.running = std::move(running);
  return continue_transaction(session);
}

// A loop writes no longer replies than this itself.
size_t Dispatcher::reply_bytes_here() const {
  constexpr size_t kBytesMax = 4 << 20;
  return std::min(kBytesMax, reply_bytes_max(context_.config()));
}

// Long reads

Verdict Dispatcher::run_long_read(Session& session, const Row& row) {
  auto read = std::make_unique<LongRead>();
  read->commands.commands.push_back({row.spec, {row.args.begin(), row.args.end()}});
  read->commands.scripts.with_arguments = wants_script_arguments(session);
  if (pass_on(session, std::move(read))) return Verdict::kDone;
  return refuse(session, row, kTooManyLongReads);
}

// The session runs nothing else until long_read_done(). False if too many others wait.
bool Dispatcher::pass_on(Session& session, std::unique_ptr<LongRead> read) {
  auto waits = std::make_shared<const bool>(true);
  read->loop = context_.number;
  read->session = session.reference();
  read->client = waits;
  read->account = session.account;
  read->since = node_.clock.monotonic();
  read->protocol = session.protocol;
  if (!node_.long_reads.post(std::move(read))) return false;
  session.defer();
  session.long_read = std::move(waits);
  return true;
}

void Dispatcher::long_read_done(Session& session, LongRead& read) {
  begin_commands();
  session.deferred = false;
  session.long_read.reset();
  read.is_transaction ? long_transaction_done(session, read) : long_command_done(session, read);
}

void Dispatcher::long_command_done(Session& session, LongRead& read) {
  const QueuedCommand& command = read.commands.commands.front();
  const std::vector<std::string_view> args(command.args.begin(), command.args.end());
  const Row row{command.spec, args};
  if (read.commands.scripts.wants_to_write)
    return send_long_script(session, row, read.commands.scripts);
  std::string text;
  if (const std::string_view refusal = refusal_of(read); !refusal.empty()) {
    resp::ReplyWriter(text, session.protocol).error(refusal);
  } else {
    text = std::move(read.commands.data_replies.front());
  }
  stats_.keyspace_hits += read.hits;
  stats_.keyspace_misses += read.misses;
  account(session, row, text, read.elapsed);
  const bool waits = is_null_reply(text) && wait_for_more(session, row, output(session).size());
  if (!waits && !session.silent()) session.connection->send(std::move(text));
  report_scripts(session, read.commands.scripts, {read.revision});
  if (session.tracking != nullptr) {
    loop_.tracking().note_read(session, *row.spec, row.args, last_change_of(read.revision));
    end_caching(session, row.spec);
  }
  session.end_skipping();
}

void Dispatcher::long_transaction_done(Session& session, LongRead& read) {
  std::string text;
  resp::ReplyWriter reply(text, session.protocol);
  if (const std::string_view refusal = refusal_of(read); !refusal.empty()) {
    reply.error(refusal);
  } else if (read.outcome == LongRead::Outcome::kChanged) {
    reply.null_array();
  }
  const std::string_view name = exec_->name;
  account(session, {exec_, {&name, 1}}, text, read.elapsed);
  if (text.empty()) {
    if (answer_transaction(session, std::move(read.commands), read.revision))
      session.end_skipping();
    return;
  }
  if (!session.silent()) session.connection->out().append(text);
  if (session.tracking != nullptr) end_caching(session, exec_);
  session.end_skipping();
}

// Consistency levels

bool Dispatcher::may_read(const Session& session) const {
  return server::may_read(session, node_.state, node_.clock);
}

std::string Dispatcher::staleness(const Session& session) const {
  return server::staleness(session, node_.state, node_.clock);
}

// A read that may not run yet waits for its read point, and is refused if this takes too long.
Verdict Dispatcher::hold_read(Session& session, const Row& row) {
  if (session.input.command_end > session.read_point.refused_to) {
    if (times_out(session, row)) return Verdict::kDone;
    loop_.waits().wait_for_read_point(session);
    return Verdict::kWait;
  }
  // Whatever EXEC replies, the transaction is over.
  if (row.spec == exec_) session.end_transaction();
  session.watch_refused |= row.spec == watch_;
  return refuse(session, row, session.read_point.refusal);
}

// The keyspace for a read of `view`. Discards the misses of an earlier attempt whose view was lost.
command::Keyspace Dispatcher::keys_of(const command::DataView& view) {
  return {view, reader_.now(lap()), next_random(), misses_.begin()};
}

void Dispatcher::finish_turn() {
  read_budget_.finish_turn();
  reader_.finish_turn();
}

}  // namespace kvorum::server

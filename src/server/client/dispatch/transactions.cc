// The part of Dispatcher that implements MULTI, EXEC and WATCH.

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "net/connection.h"
#include "server/client/client_loop.h"
#include "server/client/disk_admission.h"
#include "server/client/dispatch/dispatcher.h"
#include "server/client/transaction_reads.h"
#include "server/client_memory.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

bool changes_data(const QueuedCommand& command) {
  return std::holds_alternative<command::Write>(command.spec->handler);
}

std::vector<std::vector<std::string>> data_commands(const std::vector<QueuedCommand>& commands) {
  std::vector<std::vector<std::string>> chosen;
  for (const QueuedCommand& command : commands) {
    if (on_data(command)) chosen.push_back(command.args);
  }
  return chosen;
}

}  // namespace

// WATCH notes the last change of each key. It is compared when EXEC's log entry is applied, so the
// check holds no matter how long the client takes and which node it is connected to.
void Dispatcher::watch(ClientContext& client, command::Args keys) {
  Session& session = client.session();
  if (std::string error = watch_refusal(session, keys); !error.empty()) {
    session.watch_refused = true;
    return client.reply().error(error);
  }
  std::vector<EventId> changes(keys.size());
  const bool whole = reader_.look([&](const command::DataView& view) {
    command::Keyspace keyspace(view, reader_.now(lap()), next_random());
    for (size_t i = 0; i < keys.size(); ++i) changes[i] = last_change(keyspace, keys[i]);
  });
  if (!whole) {
    session.watch_refused = true;
    return client.reply().error(kViewLost);
  }
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!session.watched.contains(keys[i])) session.watched.add(keys[i], changes[i]);
  }
  client.reply().ok();
}

// The watched keys are part of EXEC's log entry, so their size is limited.
std::string Dispatcher::watch_refusal(const Session& session, command::Args keys) const {
  constexpr size_t kKeysMax = 10'000;  // each takes some microseconds
  if (session.watched.size() + keys.size() > kKeysMax) {
    return fmt::format("ERR a client can watch at most {} keys", kKeysMax);
  }
  size_t bytes = session.watched.bytes();
  for (std::string_view key : keys) {
    if (command::shown_key(key).size() > limits().key_bytes_max)
      return command::key_too_long(limits());
    if (!session.watched.contains(key)) bytes += WatchedKeys::bytes_of(key);
  }
  if (bytes <= context_.config().server.max_command_bytes) return {};
  return "ERR the watched keys are larger than server.max_command_bytes";
}

bool Dispatcher::will_abort(const Session& session) {
  return session.transaction.broken || session.watch_refused;
}

// Ends the transaction. Returns the error with the reason, in Redis' words.
std::string Dispatcher::abort_transaction(Session& session, std::string_view why) {
  session.end_transaction();
  if (why.starts_with("ERR ")) why.remove_prefix(4);
  return fmt::format("EXECABORT Transaction discarded because of: {}", why);
}

// False if EXEC has to wait.
bool Dispatcher::has_room_for_transaction(Session& session) {
  if (writes_.congested()) return false;
  QueuedTransaction& transaction = session.transaction;
  if (!transaction.open || will_abort(session) ||
      std::ranges::none_of(transaction.commands, changes_data)) {
    return true;
  }
  if (!transaction.handled) {
    const bool whole = reader_.look([&](const command::DataView& view) {
      command::Keyspace keys(view, reader_.now(lap()), next_random());
      transaction.handled = handled_by(keys, transaction.commands, limits().value_bytes_max);
    });
    // The executor enforces the limits as well.
    if (!whole) transaction.handled = HandledByTransaction{};
  }
  return transaction.handled->too_much || writes_.has_room_for(transaction.handled->bytes);
}

// Why a transaction that writes cannot be sent; empty if it can.
std::string Dispatcher::transaction_refusal(const Session& session) const {
  for (const QueuedCommand& queued : session.transaction.commands) {
    if (changes_data(queued) && !disk_admits(node_.state, *queued.spec)) {
      return "NOSPACE the disk is full";
    }
  }
  if (session.transaction.bytes + session.watched.bytes() > kWriteBytesMax) {
    return std::string(kTooLongToWrite);
  }
  if (session.transaction.handled->returned > reply_bytes_max(context_.config())) {
    return std::string(kReturnsTooMuch);
  }
  if (!session.transaction.handled->too_much) return {};
  return fmt::format(
      "it would read or change more than {} bytes of values, or take too long, while all other "
      "writes wait: do less at once, or read without writing",
      command::transaction_reply_bytes_max(limits().value_bytes_max));
}

void Dispatcher::execute_transaction(ClientContext& client) {
  Session& session = client.session();
  if (!session.transaction.open) return client.reply().error("ERR EXEC without MULTI");
  if (will_abort(session)) {
    session.end_transaction();
    return client.reply().error("EXECABORT Transaction discarded because of previous errors.");
  }
  const bool writes = std::ranges::any_of(session.transaction.commands, changes_data);
  if (std::string why = writes ? transaction_refusal(session) : ""; !why.empty()) {
    return client.reply().error(abort_transaction(session, why));
  }
  QueuedTransaction transaction = std::exchange(session.transaction, {});
  RunningTransaction running;
  running.commands = std::move(transaction.commands);
  running.scripts.with_arguments = wants_script_arguments(session);
  for (const QueuedCommand& queued : running.commands) {
    ++stats_.by_command[queued.spec].calls;  // EXEC's duration includes theirs
  }
  if (writes) return send_transaction(session, std::move(running), transaction.handled->bytes);
  read_transaction(client, std::move(running));
}

void Dispatcher::send_transaction(Session& session, RunningTransaction running,
                                  uint64_t handled_bytes) {
  ++session.writes_in_flight;
  std::vector<std::vector<std::string>> commands = data_commands(running.commands);
  if (running.scripts.with_arguments) writes_.want_script_arguments();
  if (std::ranges::any_of(running.commands,
                          [](const auto& queued) { return runs_script(*queued.spec); })) {
    writes_.restrict_scripts(session.account->permissions);
  }
  WriteTarget target{session.slot, session.id, session.silent(), true, exec_};
  target.pops = std::ranges::any_of(running.commands,
                                    [](const auto& queued) { return is_pop(*queued.spec); });
  writes_.add_transaction(target, session.protocol, session.watched.take(), commands,
                          data_protocols(session, loop_.users(), running.commands), handled_bytes);
  session.unwatch();
  bool all_on_data = commands.size() == running.commands.size();
  // Tracking needs the commands once the reply has arrived, to note which keys were read.
  if (!all_on_data || session.tracking != nullptr) session.running = std::move(running);
}

void Dispatcher::write_done(Session& session, const WriteTarget& target, const WriteReply& reply) {
  CHECK(session.writes_in_flight > 0, "a reply for a session that waits for none");
  --session.writes_in_flight;
  if (target.script != 0 && reply.scripts != nullptr) {
    writing_scripts_.note(target.script, *reply.scripts, reply.bytes);
  }
  if (!target.transaction) {
    CommandStats& stats = stats_.by_command[target.spec];
    stats.note_call(reply.elapsed);
    if (reply.bytes.starts_with('-')) ++stats.failed;
  }
  bool ran = !reply.failed && !reply.element_ends.empty();
  if (!target.transaction || !session.running || !ran) {
    if (target.transaction && session.running) {
      session.running.reset();
      session.end_skipping();
    }
    if (!target.silent) session.connection->out().append(reply.bytes);
    if (reply.bytes.starts_with('-')) stats_.note_error(reply.bytes);
    if (reply.scripts != nullptr) report_scripts(session, *reply.scripts, reply.reached);
    if (session.tracking == nullptr) return;
    loop_.tracking().note_answered(session, reply.write);
    if (target.script != 0) end_caching(session, target.spec);
    return;
  }
  session.running->write = reply.write;
  session.running->reached = reply.reached;
  if (reply.scripts != nullptr) session.running->scripts = *reply.scripts;
  size_t begin = reply.bytes.find('\n') + 1;
  for (size_t end : reply.element_ends) {
    session.running->data_replies.emplace_back(reply.bytes.substr(begin, end - begin));
    begin = end;
  }
  for (uint64_t changes : reply.element_changes) {
    session.running->data_seen.push_back(seen_after(reply.reached, changes));
  }
  if (continue_transaction(session)) session.end_skipping();
}

// Assembles the array of EXEC's reply. The replies to commands on data are already known. Local
// commands run one by one, and if one replies later, the transaction waits for it. Replies that
// CLIENT REPLY suppresses are left out, even if this cuts the array short, as in Redis. True once
// the reply is complete.
bool Dispatcher::continue_transaction(Session& session) {
  RunningTransaction& running = *session.running;
  if (running.next == 0 && !session.silent()) {
    resp::ReplyWriter(running.reply, session.protocol).array(running.commands.size());
  }
  while (running.next < running.commands.size()) {
    const QueuedCommand& queued = running.commands[running.next++];
    if (on_data(queued)) {
      const size_t number = running.next_data_reply++;
      // Free it immediately, because it may be large and is copied into the reply.
      const std::string text = std::move(running.data_replies[number]);
      if (!session.silent()) running.reply.append(text);
      if (session.tracking != nullptr) note_read(session, queued, running.data_seen[number]);
      continue;
    }
    std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    std::string dropped;
    resp::ReplyWriter reply(session.silent() ? dropped : running.reply, session.protocol);
    // The user may have changed since the command was queued.
    if (const auto denial = loop_.users().check(session, *queued.spec, args)) {
      reply.error("NOPERM " + denial->text(session.account->user.name));
      continue;
    }
    ClientContext client(session, loop_, *this, node_, reply);
    std::get<command::Local>(queued.spec->handler).run(client, args);
    if (session.deferred) return false;
  }
  session.connection->send(std::move(running.reply));
  report_scripts(session, running.scripts, running.reached);
  const WriteReference write = running.write;
  session.running.reset();
  if (session.tracking == nullptr) return true;
  loop_.tracking().note_transaction_answered(session, write);
  end_caching(session, exec_);
  return true;
}

void Dispatcher::note_read(Session& session, const QueuedCommand& queued, EventId seen) {
  std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
  loop_.tracking().note_read(session, *queued.spec, args, seen);
}

void Dispatcher::deferred_done(Session& session, std::string_view reply) {
  session.deferred = session.blocked = false;
  if (!session.running) {
    if (!session.deferred_silent) session.connection->out().append(reply);
    return;
  }
  if (!session.deferred_silent) session.running->reply.append(reply);
  if (continue_transaction(session)) session.end_skipping();
}

}  // namespace kvorum::server

#include "server/client/dispatch/transactions.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/feature_level.h"
#include "command/brief.h"
#include "command/executable.h"
#include "command/parse.h"
#include "server/client/client_loop.h"
#include "server/client/disk_admission.h"
#include "server/client/select.h"
#include "server/client/transaction_reads.h"
#include "server/client_memory.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

// Takes their arguments, unless `commands` is still needed.
std::vector<std::vector<std::string>> data_commands(std::vector<QueuedCommand>& commands,
                                                    bool still_needed) {
  std::vector<std::vector<std::string>> chosen;
  chosen.reserve(commands.size());
  for (QueuedCommand& command : commands) {
    if (!on_data(command)) continue;
    if (still_needed) {
      chosen.push_back(command.args);
    } else {
      chosen.push_back(std::move(command.args));
    }
  }
  return chosen;
}

bool are_brief(const std::vector<QueuedCommand>& commands) {
  std::vector<std::string_view> args;
  return std::ranges::all_of(commands, [&args](const QueuedCommand& queued) {
    args.assign(queued.args.begin(), queued.args.end());
    return !on_data(queued) || command::is_brief(*queued.spec, args);
  });
}

}  // namespace

std::string abort_transaction(Session& session, std::string_view why) {
  session.end_transaction();
  if (why.starts_with("ERR ")) why.remove_prefix(4);
  return fmt::format("EXECABORT Transaction discarded because of: {}", why);
}

Transactions::Transactions(ClientLoop& loop, LoopContext& context, Answers& answers,
                           ShortReads& short_reads, TransactionReplies& replies)
    : loop_(loop),
      context_(context),
      answers_(answers),
      short_reads_(short_reads),
      replies_(replies),
      exec_(context.node.table.find_name("exec")) {}

// WATCH notes the last change of each key. It is compared when EXEC's log entry is applied, so the
// check holds no matter how long the client takes and which node it is connected to.
void Transactions::watch(ClientContext& client, command::Args keys) {
  Session& session = client.session();
  if (std::string error = watch_refusal(session, keys); !error.empty()) {
    session.watch_refused = true;
    return client.reply().error(error);
  }
  std::vector<EventId> changes(keys.size());
  const bool whole = short_reads_.inspect([&](command::Keyspace& keyspace) {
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
std::string Transactions::watch_refusal(const Session& session, command::Args keys) const {
  constexpr size_t kEarlyKeysMax = 10'000;
  if (context_.feature_level() < kAnySize && session.watched.size() + keys.size() > kEarlyKeysMax) {
    return fmt::format("ERR below feature level {}, a client can watch at most {} keys", kAnySize,
                       kEarlyKeysMax);
  }
  size_t bytes = session.watched.bytes();
  for (std::string_view key : keys) {
    if (command::shown_key(key).size() > limits().key_bytes_max)
      return command::key_too_long(limits());
    if (!session.watched.contains(key)) bytes += WatchedKeys::bytes_of(key);
  }
  if (bytes > pending_bytes_max_of(context_.config())) return std::string(kRequestDropped);
  if (bytes <= context_.config().server.max_command_bytes) return {};
  return "ERR the watched keys are larger than server.max_command_bytes";
}

void Transactions::queue(Session& session, const Call& call, bool logs_in) {
  if (const std::string error = add_to_queue(session, call, logs_in); !error.empty()) {
    answers_.refuse(session, call, error);
    return;
  }
  resp::ReplyWriter(answers_.output(session), session.protocol).simple("QUEUED");
}

// Returns why the command cannot be queued; empty if it was.
std::string Transactions::add_to_queue(Session& session, const Call& call, bool logs_in) {
  QueuedTransaction& transaction = session.transaction;
  // EXEC has the error. One for each command could exceed the limit again.
  if (transaction.dropped) return {};
  std::string excess;
  if (resp::ReplyWriter error(excess, resp::Protocol::kResp2);
      !command::within_limits(*call.spec, call.args, limits(), error)) {
    return excess.substr(1, excess.find('\r') - 1);
  }
  // As in Redis, invalid arguments are only found when the command runs, and the other commands run
  // nevertheless.
  size_t bytes = 0;
  for (std::string_view arg : call.args) bytes += arg.size() + sizeof(std::string);
  if (transaction.bytes + session.watched.bytes() + bytes >
      context_.config().server.max_command_bytes) {
    return "ERR transaction is larger than server.max_command_bytes";
  }
  // Failed logins could not be delayed there.
  if (logs_in && std::exchange(transaction.logs_in, true) && loop_.users().are_protected(session)) {
    return "ERR a transaction can log in only once";
  }
  if (call.spec->name == "select") {
    const std::optional<int64_t> selected = command::parse_integer(call.args[1]);
    std::string refusal =
        select_refusal(context_.config(), context_.node.state, selected.value_or(-1));
    if (refusal.empty()) {
      transaction.database = static_cast<uint32_t>(*selected);
    } else if (refusal != command::errors::kNoDatabase) {
      // The next commands are queued for one database, so it must be certain now which one it is.
      return refusal;
    }
  }
  transaction.bytes += bytes;
  transaction.commands.push_back({call.spec, {call.args.begin(), call.args.end()}});
  return {};
}

bool Transactions::has_room(Session& session) {
  if (loop_.writes().congested()) return false;
  QueuedTransaction& transaction = session.transaction;
  if (!transaction.open || will_abort(session) ||
      std::ranges::none_of(transaction.commands, changes_data)) {
    return true;
  }
  if (!transaction.handled) {
    const bool whole = short_reads_.inspect([&](command::Keyspace& keys) {
      transaction.handled = handled_by(keys, transaction.commands, limits().value_bytes_max,
                                       reply_bytes_max(context_.config()));
    });
    // The executor enforces the limits as well.
    if (!whole) transaction.handled = HandledByTransaction{};
  }
  return transaction.handled->too_much || loop_.writes().has_room_for(transaction.handled->bytes);
}

// Why a transaction that writes cannot be sent; empty if it can.
std::string Transactions::send_refusal(const Session& session) const {
  for (const QueuedCommand& queued : session.transaction.commands) {
    if (changes_data(queued) && !disk_admits(context_.node.state, *queued.spec)) {
      return "NOSPACE the disk is full";
    }
  }
  const std::string_view too_long =
      length_refusal(session.transaction.bytes + session.watched.bytes(), context_.config(),
                     context_.feature_level());
  if (!too_long.empty()) return std::string(too_long);
  if (session.transaction.handled->returned > reply_bytes_max(context_.config())) {
    return std::string(kReturnsTooMuch);
  }
  if (!session.transaction.handled->too_much) return {};
  return fmt::format(
      "it would read or change more than {} bytes of values, or take too long, while all other "
      "writes wait: do less at once, or read without writing",
      early_handled_bytes_max(limits().value_bytes_max));
}

void Transactions::execute(ClientContext& client) {
  Session& session = client.session();
  if (!session.transaction.open) return client.reply().error("ERR EXEC without MULTI");
  if (session.transaction.dropped) {
    return client.reply().error(abort_transaction(session, kRequestDropped));
  }
  if (will_abort(session)) {
    session.end_transaction();
    return client.reply().error("EXECABORT Transaction discarded because of previous errors.");
  }
  const bool writes = std::ranges::any_of(session.transaction.commands, changes_data);
  if (std::string why = writes ? send_refusal(session) : ""; !why.empty()) {
    return client.reply().error(abort_transaction(session, why));
  }
  QueuedTransaction transaction = std::exchange(session.transaction, {});
  RunningTransaction running;
  running.commands = std::move(transaction.commands);
  running.scripts.with_arguments = answers_.wants_script_arguments(session);
  for (const QueuedCommand& queued : running.commands) {
    ++context_.stats.by_command[queued.spec].calls;  // EXEC's duration includes theirs
  }
  if (writes) return send(session, std::move(running), transaction.handled->bytes);
  read(client, std::move(running));
}

void Transactions::send(Session& session, RunningTransaction running, uint64_t handled_bytes) {
  ++session.writes_in_flight;
  if (running.scripts.with_arguments) loop_.writes().want_script_arguments();
  if (std::ranges::any_of(running.commands, [](const auto& queued) {
        return checks_permissions_late(*queued.spec);
      })) {
    loop_.writes().restrict_scripts(session.account->permissions);
  }
  WriteTarget target{session.slot, session.id, session.silent(), true, exec_};
  target.pops = std::ranges::any_of(running.commands,
                                    [](const auto& queued) { return is_pop(*queued.spec); });
  target.brief = are_brief(running.commands);
  // Tracking needs the commands once the reply has arrived, to note which keys were read.
  const bool goes_on =
      !std::ranges::all_of(running.commands, on_data) || session.tracking != nullptr;
  std::vector<resp::Protocol> protocols = data_protocols(session, loop_.users(), running.commands);
  loop_.writes().add_transaction(target, session.protocol, session.watched.take(),
                                 data_commands(running.commands, goes_on), std::move(protocols),
                                 handled_bytes);
  session.unwatch();
  if (goes_on) session.running = std::move(running);
}

// Reads for an EXEC that changes nothing.
void Transactions::read(ClientContext& client, RunningTransaction running) {
  Session& session = client.session();
  std::vector<resp::Protocol> protocols = data_protocols(session, loop_.users(), running.commands);
  std::vector<command::Watched> watched = session.watched.take();
  session.unwatch();
  bool unchanged = false;
  uint64_t revision = 0;
  using Looked = ShortReads::Looked;
  const Looked looked = short_reads_.read(session, [&](command::Keyspace& keys) {
    revision = keys.view().applied_state().revision;
    unchanged = read_unless_changed(keys, watched, limits(), running, session.protocol,
                                    short_reads_.reply_bytes_here(), protocols);
  });
  if (looked == Looked::kTooLong || running.cut) {
    short_reads_.misses().forget();
    auto long_read = std::make_unique<LongRead>();
    long_read->is_transaction = true;
    long_read->commands = std::move(running);
    long_read->watched = std::move(watched);
    long_read->protocols = std::move(protocols);
    if (!short_reads_.pass_on(session, std::move(long_read)))
      client.reply().error(kTooManyLongReads);
    return;
  }
  short_reads_.misses().tell();
  if (looked == Looked::kViewLost) return client.reply().error(kViewLost);
  if (!unchanged) return client.reply().null_array();
  replies_.read_done(session, std::move(running), revision);
}

}  // namespace kvorum::server

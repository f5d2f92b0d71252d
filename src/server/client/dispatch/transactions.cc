#include "server/client/dispatch/transactions.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "command/brief.h"
#include "command/executable.h"
#include "command/parse.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/dispatch/transaction_reads.h"
#include "server/client/users/users.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/client_memory.h"
#include "server/command_limits.h"
#include "server/session/authentication.h"
#include "server/writes/auditing.h"
#include "server/writes/disk_admission.h"
#include "server/writes/write_load.h"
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

bool may_remove(const QueuedCommand& queued) {
  return changes_data(queued) &&
         (!has_flag(*queued.spec, command::kFlagDenyOom) ||
          has_flag(*queued.spec, command::kFlagPops | command::kFlagScript));
}

// Tracking needs them to note which keys were read.
bool needs_commands(const Session& session, const RunningTransaction& running) {
  return session.tracking != nullptr || !std::ranges::all_of(running.commands, on_data);
}

// Whether later commands of the connection have to wait until the transaction is answered.
bool is_barrier(const std::vector<QueuedCommand>& commands) {
  return std::ranges::any_of(commands, [](const QueuedCommand& queued) {
    return !on_data(queued) && (!is_pipelined(*queued.spec) || changes_connection(*queued.spec));
  });
}

}  // namespace

bool only_publishes(const Session& session) {
  const std::vector<QueuedCommand>& commands = session.transaction.commands;
  return !commands.empty() && std::ranges::none_of(commands, on_data) && !is_barrier(commands);
}

std::string abort_transaction(Session& session, std::string_view why) {
  session.end_transaction();
  if (why.starts_with("ERR ")) why.remove_prefix(4);
  return fmt::format("EXECABORT Transaction discarded because of: {}", why);
}

// WATCH notes the last change of each key. It is compared when EXEC's log entry is applied, so the
// check holds no matter how long the client takes and which node it is connected to.
void Transactions::watch(ClientContext& client, command::Args keys) {
  Session& session = client.session();
  if (std::string error = watch_refusal(session, keys); !error.empty()) {
    session.watched.refused = true;
    return client.reply().error(error);
  }
  std::vector<command::WatchedView> watched(keys.size());
  const bool whole = short_reads_.inspect([&](command::Keyspace& keyspace) {
    for (size_t i = 0; i < keys.size(); ++i) watched[i] = command::watch(keyspace, keys[i]);
  });
  if (!whole) {
    session.watched.refused = true;
    return client.reply().error(why_view_is_lost(context_.node.state));
  }
  for (const command::WatchedView& each : watched) session.watched.add(each);
  renewal_.add(session);
  client.reply().ok();
}

// The watched keys are part of EXEC's log entry, so their size is limited.
std::string Transactions::watch_refusal(const Session& session, command::Args keys) const {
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
  if (logs_in && std::exchange(transaction.logs_in, true) && users_.are_protected(session)) {
    return "ERR a transaction can log in only once";
  }
  if (call.is(command::Role::kSelect)) {
    const std::optional<int64_t> selected = command::parse_integer(call.args[1]);
    if (is_selectable(context_.config(), selected.value_or(-1)))
      transaction.database = static_cast<uint32_t>(*selected);
  }
  transaction.bytes += bytes;
  transaction.commands.push_back({call.spec, {call.args.begin(), call.args.end()}});
  return {};
}

bool Transactions::has_room(Session& session) {
  if (batcher_.congested()) return false;
  QueuedTransaction& transaction = session.transaction;
  if (!transaction.open || will_abort(session) ||
      std::ranges::none_of(transaction.commands, changes_data)) {
    return true;
  }
  if (!transaction.handled) {
    const bool whole = short_reads_.inspect([&](command::Keyspace& keys) {
      transaction.handled =
          handled_by(keys, transaction.commands, reply_bytes_max(context_.config()));
    });
    // The executor enforces the limits as well.
    if (!whole) transaction.handled = HandledByTransaction{};
  }
  return batcher_.has_room_for(transaction.handled->bytes);
}

// Why a transaction that writes cannot be sent; empty if it can.
std::string Transactions::send_refusal(const Session& session) const {
  const bool denies_oom = std::ranges::any_of(session.transaction.commands, [](const auto& queued) {
    return has_flag(*queued.spec, command::kFlagDenyOom | command::kFlagScript);
  });
  if (!disk_admits(context_.node.state, session.transaction.bytes + session.watched.bytes(),
                   denies_oom)) {
    return "NOSPACE the disk is full";
  }
  if (session.transaction.bytes + session.watched.bytes() > kWriteBytesMax)
    return std::string(kTooLongToWrite);
  const bool returns_too_much =
      session.transaction.handled->returned > reply_bytes_max(context_.config());
  return returns_too_much ? std::string(kReturnsTooMuch) : std::string();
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
  if (!writes) return read(client, begin(session));
  const uint64_t handled_bytes = session.transaction.handled->bytes;
  RunningTransaction running = begin(session);
  log_preceding_messages(running.commands);
  send(session, std::move(running), handled_bytes);
}

// A script publishes when its entry is applied, and a local PUBLISH only afterwards. So one that
// precedes such a script goes into the entry too, unless it must wait for a change to the client's
// own subscriptions.
void Transactions::log_preceding_messages(std::vector<QueuedCommand>& commands) {
  const auto publishes = [](const QueuedCommand& queued) {
    return has_flag(*queued.spec, command::kFlagPublishes);
  };
  if (std::ranges::none_of(commands, publishes)) return;
  const auto subscribing = std::ranges::find_if(
      commands, [](const QueuedCommand& queued) { return changes_subscriptions(*queued.spec); });
  bool script_follows = false;
  for (auto next = commands.end(); next != commands.begin();) {
    QueuedCommand& queued = *--next;
    if (script_follows && publishes(queued) && next < subscribing) {
      queued.args[0] = fmt::format("{}{}", command::kLoggedPrefix, queued.spec->name);
      queued.spec = context_.node.table.find_name(queued.args[0]);
    } else if (!script_follows && runs_script(*queued.spec) && changes_data(queued)) {
      script_follows = pipelining_.may_publish({queued.spec, queued.views()});
    }
  }
}

RunningTransaction Transactions::begin(Session& session) {
  RunningTransaction running;
  running.commands = std::exchange(session.transaction, {}).commands;
  running.scripts.with_arguments = answers_.wants_script_arguments(session);
  for (const QueuedCommand& queued : running.commands) {
    ++context_.stats.by_command[queued.spec].calls;  // EXEC's duration includes theirs
  }
  return running;
}

// Leaves the commands with the newest request, which is their EXEC, if its reply needs them.
void Transactions::keep(Session& session, RunningTransaction running) {
  if (!needs_commands(session, running)) return;
  OpenRequest& request = session.requests.back();
  if (session.tracking != nullptr) tracking_.expect_reads(running);
  request.barrier = is_barrier(running.commands);
  for (QueuedCommand& queued : running.commands) {
    if (request.barrier || on_data(queued)) continue;
    ++request.parts;
    LocalCommands::enqueue(
        session, {.command = {queued.spec, std::move(queued.args)}, .in_transaction = true});
  }
  request.commands = std::make_unique<RunningTransaction>(std::move(running));
}

bool Transactions::is_sent_at_once(const Session& session) {
  const std::vector<QueuedCommand>& commands = session.transaction.commands;
  const auto overtakes = [&](const QueuedCommand& queued) {
    if (!runs_script(*queued.spec)) return false;
    return pipelining_.overtakes_message(session, {queued.spec, queued.views()});
  };
  return std::ranges::any_of(commands, changes_data) && !is_barrier(commands) &&
         std::ranges::none_of(commands, overtakes);
}

void Transactions::send(Session& session, RunningTransaction running, uint64_t handled_bytes) {
  WriteTarget target = pipelining_.enqueue(session, {exec_, {}});
  target.brief = true;
  // Whether what it pushes may not be there afterwards.
  const bool uncertain = target.chained || !session.watched.empty() ||
                         std::ranges::any_of(running.commands, may_remove);
  bool checks_late = false;
  uint64_t bytes = handled_bytes;
  std::vector<std::string_view> args;
  for (const QueuedCommand& queued : running.commands) {
    if (!on_data(queued)) continue;
    args.assign(queued.args.begin(), queued.args.end());
    for (const std::string_view arg : args) bytes += arg.size();
    pipelining_.note_write(session, {queued.spec, args}, bytes);
    blocked_.before_write(*queued.spec, args, uncertain);
    checks_late |= checks_permissions_late(*queued.spec);
    target.pops |= is_pop(*queued.spec);
    target.brief &= command::is_brief(*queued.spec, args);
  }
  if (running.scripts.with_arguments) batcher_.want_script_arguments();
  if (checks_late) batcher_.restrict_scripts(session.account->permissions);
  std::vector<resp::Protocol> protocols = data_protocols(session, users_, running.commands);
  batcher_.sign(author_of_keys(context_.node, session));
  batcher_.set_caller(caller_of(session));
  batcher_.add_transaction(target, session.protocol, session.watched.take(),
                           data_commands(running.commands, needs_commands(session, running)),
                           std::move(protocols), handled_bytes);
  blocked_.after_write();
  session.watched.clear();
  keep(session, std::move(running));
}

bool Transactions::ride(Session& session, const Call& call) {
  const std::vector<QueuedCommand>& commands = session.transaction.commands;
  if (!session.watched.empty() || std::ranges::any_of(commands, changes_data) ||
      is_barrier(commands) || !pipelining_.wants_to_ride(session)) {
    return false;
  }
  std::deque<std::vector<std::string_view>> args;
  std::vector<Call> reads;
  for (const QueuedCommand& queued : commands) {
    if (!on_data(queued)) continue;
    reads.push_back({queued.spec, args.emplace_back(queued.args.begin(), queued.args.end())});
  }
  const Monotonic began = answers_.lap();
  if (!pipelining_.ride(session, call, reads)) return false;
  keep(session, begin(session));
  answers_.set_lap(began);
  answers_.account(session, call, {});
  return true;
}

// Reads for an EXEC that changes nothing.
void Transactions::read(ClientContext& client, RunningTransaction running) {
  Session& session = client.session();
  std::vector<resp::Protocol> protocols = data_protocols(session, users_, running.commands);
  std::vector<command::Watched> watched = session.watched.take();
  session.watched.clear();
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
  if (looked == Looked::kViewLost)
    return client.reply().error(why_view_is_lost(context_.node.state));
  if (!unchanged) return client.reply().null_array();
  if (is_barrier(running.commands) || std::ranges::all_of(running.commands, on_data)) {
    replies_.read_done(session, std::move(running), revision);
    return;
  }
  // Its messages do not wait for each other.
  running.note_read_at(revision);
  const uint64_t number = session.requests.end();
  session.enqueue(OpenRequest::State::kInBatch);
  keep(session, std::move(running));
  queued_.read_done(session, number);
}

}  // namespace kvorum::server

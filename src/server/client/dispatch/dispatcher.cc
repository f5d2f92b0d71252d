#include "server/client/dispatch/dispatcher.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/check.h"
#include "base/feature_level.h"
#include "base/logger.h"
#include "base/splitmix64.h"
#include "command/executable.h"
#include "command/parse.h"
#include "net/connection.h"
#include "replica/members/feature_levels.h"
#include "replica/raft_stage.h"
#include "server/client/client_loop.h"
#include "server/client/disk_admission.h"
#include "server/client/loop_group.h"
#include "server/client/read_rules.h"
#include "server/client/select.h"
#include "server/client/slow_notes.h"
#include "server/client/text.h"
#include "server/client/transaction_reads.h"
#include "server/client_memory.h"
#include "server/session/authentication.h"
#include "server/watch/watch_channel.h"

namespace kvorum::server {

namespace {

using command::CommandSpec;

// Whether the client waits if there is nothing for the write.
bool is_blocking(const CommandSpec& spec, command::Args args) {
  if (!is_write(spec)) return false;
  const command::Blocking* blocking = std::get<command::Write>(spec.handler).blocking;
  return blocking != nullptr && (blocking->waits == nullptr || blocking->waits(args));
}
// Whether a local command reads the store, and so depends on the session's consistency level.
bool reads_store(const CommandSpec& spec) {
  return is_local(spec) &&
         has_flag(spec, command::kFlagWrite | command::kFlagReadOnly | command::kFlagReadsStore);
}

// Whether CLIENT PAUSE WRITE delays the command.
bool waits_for_writes(const CommandSpec& spec) {
  return is_write(spec) || has_flag(spec, command::kFlagWrite | command::kFlagPublishes);
}

// As in Redis, except for subscriptions: they would report changes from before the start.
bool allowed_while_loading(const CommandSpec& spec) {
  return has_flag(spec, command::kFlagLoading) && !has_flag(spec, command::kFlagPubSub);
}

std::string subscriber_refusal(const CommandSpec& spec) {
  return fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
      "allowed in this context",
      spec.name.substr(0, spec.name.find('|')));
}

// A web page can make a browser send a POST request to this port, which must not run any command.
// As in Redis, the first line of such a request ends the connection.
bool is_http(std::string_view name) {
  return same_word(name, "post") || same_word(name, "host:");
}

}  // namespace

Dispatcher::Dispatcher(ClientLoop& loop, LoopContext& context)
    : loop_(loop),
      context_(context),
      node_(context.node),
      stats_(context.stats),
      reader_(node_.store, node_.state),
      writes_(context.number, node_.raft, replica::kEntryBytesMax,
              context.config().server.max_inflight_bytes, context.config().storage.max_value_bytes),
      misses_(node_.state, node_.loops),
      random_(node_.clock.wall_us() + context.number),
      exec_(node_.table.find_name("exec")),
      watch_(node_.table.find_name("watch")),
      auth_(node_.table.find_name("auth")),
      hello_(node_.table.find_name("hello")) {}

command::ArgumentLimits Dispatcher::limits() const {
  const Config::Storage& storage = context_.config().storage;
  return {storage.max_key_bytes, storage.max_value_bytes};
}

void Dispatcher::begin_commands() {
  lap_ = Monotonic(0);
  writes_.set_reply_bytes_max(pending_bytes_max_of(context_.config()));
  if (node_.state.feature_level.load(std::memory_order_relaxed) >= kWorkLimits) {
    writes_.set_work_limits(work_limits_of(context_.config()));
  }
}

uint64_t Dispatcher::next_random() {
  return splitmix64(random_);
}

// XREAD and others read a stream, or the history of changes if its name begins with `__watch__:`.
const CommandSpec* Dispatcher::find_row(command::Args args) const {
  if (command::is_qualified(args[0])) return nullptr;
  const CommandSpec* spec = node_.table.find(args);
  if (spec != nullptr && has_flag(*spec, command::kFlagChangesUsers)) return nullptr;
  if (spec == nullptr || spec->group != "stream") return spec;
  const CommandSpec* of_history = node_.history_table.find_name(spec->name);
  if (of_history == nullptr) return spec;
  const bool reads_history =
      std::ranges::any_of(command::keys_of(*spec, args),
                          [](std::string_view name) { return name.starts_with(kWatchPrefix); });
  return reads_history ? of_history : spec;
}

Verdict Dispatcher::run(Session& session, command::Args args) {
  const bool on_data = session.port->serves_data();
  Row row{on_data ? find_row(args) : session.port->own_commands->find(args), args};
  if (row.spec == nullptr && is_http(args[0])) {
    log_warning("client {} {} closed: it speaks HTTP, perhaps a cross-protocol attack", session.id,
                session.address);
    session.close_now();
    return Verdict::kDone;
  }
  std::string error = refusal(session, row);
  // Replies keep the order of requests. While a write is in flight, only another write may follow
  // it.
  bool pipelines = error.empty() && is_write(*row.spec) && !is_blocking(*row.spec, args) &&
                   !session.transaction.open && !session.running &&
                   !(session.tracking != nullptr && session.tracking->caching);
  if (session.writes_in_flight > 0 && !pipelines) return Verdict::kWait;
  if (!error.empty()) {
    if (row.spec == exec_) error = abort_transaction(session, error);
    return refuse(session, row, error);
  }
  if (const auto denial = loop_.users().check(session, *row.spec, args))
    return deny(session, row, *denial);
  if (on_data && needs_current_users(session, row)) {
    return session.writes_in_flight > 0 ? Verdict::kWait : hold_read(session, row);
  }
  row.args = qualified_.set(*row.spec, args, database_of(session));
  if (on_data && paused(*row.spec, session)) {
    loop_.waits().wait_for_unpause(session);
    return Verdict::kWait;
  }
  if (logs_in(row)) {
    const LoginTurn turn = loop_.waits().logins().ask(session, loop_.users(), args);
    if (turn == LoginTurn::kLater) return Verdict::kWait;
    if (turn == LoginTurn::kNever) return refuse(session, row, kTooManyLogins);
  }
  if (queues(session, row)) {
    queue(session, row);
    after_command(session, row);
    return Verdict::kDone;
  }
  if (on_data && node_.monitors.load(std::memory_order_relaxed) > 0) return run_shown(session, row);
  Verdict verdict = run_row(session, row);
  if (verdict == Verdict::kDone) after_command(session, row);
  return verdict;
}

// A SELECT that was queued applies to the rest of the transaction.
uint32_t Dispatcher::database_of(const Session& session) {
  return session.transaction.database.value_or(session.database);
}

// MONITOR shows a command after it ran, and the commands of a transaction before its EXEC.
Verdict Dispatcher::run_shown(Session& session, const Row& row) {
  std::vector<QueuedCommand> queued;
  if (row.spec == exec_ && !session.transaction.broken) queued = session.transaction.commands;
  Verdict verdict = run_row(session, row);
  if (verdict == Verdict::kWait) return verdict;
  for (const QueuedCommand& command : queued) {
    std::vector<std::string_view> args(command.args.begin(), command.args.end());
    loop_.monitors().show(session, *command.spec, args);
  }
  loop_.monitors().show(session, *row.spec, row.args);
  after_command(session, row);
  return verdict;
}

void Dispatcher::after_command(Session& session, const Row& row) {
  ++stats_.commands;
  ++session.commands;
  session.last_command = row.spec->name;
  if (trace_.steps > 0) {
    report_scripts(session, trace_, {reader_.revision()});
    trace_.begin(false);
  }
  // While an EXEC or a long read is running, its reply is still to come.
  if (!session.running && !session.long_read) session.end_skipping();
  if (session.tracking != nullptr) end_caching(session, row.spec);
}

// CLIENT CACHING applies to the next command other than CLIENT, or to the next transaction.
void Dispatcher::end_caching(Session& session, const CommandSpec* spec) {
  if (session.transaction.open || session.running || session.long_read) return;
  if (spec != nullptr && spec->name.starts_with("client|")) return;
  // A script in the log reports its reads later.
  if (spec != nullptr && runs_script(*spec) && session.writes_in_flight > 0) return;
  session.tracking->caching = false;
}

std::string Dispatcher::refusal(const Session& session, const Row& row) const {
  const command::CommandTable& table =
      session.port->serves_data() ? node_.table : *session.port->own_commands;
  std::string error = table.refusal(row.spec, row.args);
  if (!error.empty()) return error;
  const CommandSpec& spec = *row.spec;
  if (!has_flag(spec, command::kFlagNoAuth) && must_authenticate(session)) {
    return "NOAUTH Authentication required.";
  }
  if (node_.state.loading.active() &&
      (!allowed_while_loading(spec) || needs_read_point(session, row))) {
    return node_.state.loading.refusal(node_.state.applied_index.load(), node_.clock.monotonic());
  }
  if (std::string early = replica::too_early(spec, row.args, node_.state); !early.empty())
    return early;
  if (is_write(spec) && !runs_script(spec) && !disk_admits(node_.state, spec)) {
    return std::string(kNoSpace);
  }
  if (session.protocol == resp::Protocol::kResp2 && session.subscribed() &&
      !has_flag(spec, command::kFlagWhileSubscribed)) {
    return subscriber_refusal(spec);
  }
  if (session.monitor &&
      (!is_local(spec) || reads_store(spec) || has_flag(spec, command::kFlagPubSub))) {
    return "ERR Replica can't interact with the keyspace";
  }
  if (session.transaction.open && has_flag(spec, command::kFlagNoMulti)) {
    return "ERR Command not allowed inside a transaction";
  }
  return {};
}

Verdict Dispatcher::refuse(Session& session, const Row& row, std::string_view error) {
  if (session.transaction.open) session.transaction.broken = true;
  if (row.spec != nullptr) ++stats_.by_command[row.spec].rejected;
  std::string& out = output(session);
  size_t before = out.size();
  resp::ReplyWriter(out, session.protocol).error(error);
  stats_.note_error(std::string_view(out).substr(before));
  ++stats_.commands;
  session.end_skipping();
  if (session.tracking != nullptr) end_caching(session, row.spec);
  return Verdict::kDone;
}

Verdict Dispatcher::deny(Session& session, const Row& row, const command::acl::Denial& denial) {
  if (session.writes_in_flight > 0) return Verdict::kWait;
  const std::string& user = session.account->user.name;
  loop_.users().note_denial(session, user, denial);
  const bool of_option = denial.reason == command::acl::Denial::Reason::kSortOption;
  const std::string error = (of_option ? "ERR " : "NOPERM ") + denial.text(user);
  session.watch_refused |= row.spec == watch_;
  return refuse(session, row, row.spec == exec_ ? abort_transaction(session, error) : error);
}

// Whether the command must wait for a read point, because this node's users may be outdated. A node
// that has just started must not pass on the writes of strangers. A user that was just created on
// another node must be able to log in.
bool Dispatcher::needs_current_users(const Session& session, const Row& row) const {
  if (session.input.command_end <= session.read_point.granted_to) return false;
  if (!logs_in(row)) {
    const bool changes = row.spec == exec_ || is_write(*row.spec) || row.spec->level >= kUsers;
    return session.provisional && changes && !queues(session, row);
  }
  const size_t name_at = row.spec == auth_ ? 1 : 3;
  const bool can_ask = node_.state.leader_id.load() != 0 && !node_.state.loading.active() &&
                       session.input.command_end > session.read_point.refused_to;
  return can_ask && row.args.size() > name_at + 1 && !lease_covers_view(node_.state, node_.clock) &&
         !loop_.users().is_right(session, row.args[name_at], row.args[name_at + 1]);
}

bool Dispatcher::queues(const Session& session, const Row& row) const {
  return session.transaction.open && !has_flag(*row.spec, command::kFlagNeverQueued);
}

Verdict Dispatcher::queue(Session& session, const Row& row) {
  QueuedTransaction& transaction = session.transaction;
  std::string excess;
  if (resp::ReplyWriter error(excess, resp::Protocol::kResp2);
      !command::within_limits(*row.spec, row.args, limits(), error)) {
    return refuse(session, row, excess.substr(1, excess.find('\r') - 1));
  }
  // As in Redis, invalid arguments are only found when the command runs, and the other commands run
  // nevertheless.
  size_t bytes = 0;
  for (std::string_view arg : row.args) bytes += arg.size() + sizeof(std::string);
  if (transaction.bytes + session.watched.bytes() + bytes >
      context_.config().server.max_command_bytes) {
    return refuse(session, row, "ERR transaction is larger than server.max_command_bytes");
  }
  // Failed logins could not be delayed there.
  if (logs_in(row) && std::exchange(transaction.logs_in, true) &&
      loop_.users().are_protected(session)) {
    return refuse(session, row, "ERR a transaction can log in only once");
  }
  if (row.spec->name == "select") {
    const std::optional<int64_t> selected = command::parse_integer(row.args[1]);
    const std::string refusal =
        select_refusal(context_.config(), node_.state, selected.value_or(-1));
    if (refusal.empty()) {
      transaction.database = static_cast<uint32_t>(*selected);
    } else if (refusal != command::errors::kNoDatabase) {
      // The next commands are queued for one database, so it must be certain now which one it is.
      return refuse(session, row, refusal);
    }
  }
  transaction.bytes += bytes;
  transaction.commands.push_back({row.spec, {row.args.begin(), row.args.end()}});
  resp::ReplyWriter(output(session), session.protocol).simple("QUEUED");
  return Verdict::kDone;
}

Verdict Dispatcher::run_row(Session& session, const Row& row) {
  if (runs_script(*row.spec)) return run_script(session, row);
  if (is_write(*row.spec)) return run_write(session, row);
  if (is_local(*row.spec)) return run_local(session, row);
  return run_read(session, row);
}

Verdict Dispatcher::run_write(Session& session, const Row& row) {
  if (writes_.congested()) return wait_for_room(session, row);
  if (session.writes_in_flight * row.args.size() >= kWordsWhileShortMax &&
      node_.state.short_of_disk()) {
    return Verdict::kWait;
  }
  if (session.input.command_end - session.input.next > kWriteBytesMax) {
    return session.writes_in_flight > 0 ? Verdict::kWait : refuse(session, row, kTooLongToWrite);
  }
  scratch_.clear();
  resp::ReplyWriter error(scratch_, session.protocol);
  if (!command::admissible(*row.spec, row.args, limits(), error)) {
    if (session.writes_in_flight > 0) return Verdict::kWait;
    if (!session.silent()) session.connection->out().append(scratch_);
    stats_.note_error(scratch_);
    ++stats_.by_command[row.spec].failed;
    return Verdict::kDone;
  }
  const WriteLoad load = load_of(row);
  if (load.returned > reply_bytes_max(context_.config())) {
    return session.writes_in_flight > 0 ? Verdict::kWait : refuse(session, row, kReturnsTooMuch);
  }
  if (!writes_.has_room_for(load.bytes())) return wait_for_room(session, row);
  if (is_blocking(*row.spec, row.args)) return run_blocking(session, row, load.bytes());
  send_write(session, row, load.bytes());
  return Verdict::kDone;
}

Verdict Dispatcher::wait_for_room(Session& session, const Row& row) {
  if (times_out(session, row)) return Verdict::kDone;
  loop_.waits().wait_for_writes(session);
  return Verdict::kWait;
}

// For a command that cannot even begin. Without a leader that may last longer than a blocking
// command wants to wait, or than the client of a pop stays. True: the command was answered.
bool Dispatcher::times_out(Session& session, const Row& row) {
  const auto timeout = timeout_of(*row.spec, row.args);
  const bool leaderless = node_.state.leader_id.load() == 0;
  if (!timeout || session.transaction.open) {
    if (!leaderless || !session.input_ended || session.writes_in_flight > 0) return false;
    const auto pops = [](const QueuedCommand& queued) { return is_pop(*queued.spec); };
    const bool is_exec = row.spec == exec_;
    const bool withdrawn =
        is_exec ? std::ranges::any_of(session.transaction.commands, pops) : is_pop(*row.spec);
    if (!withdrawn || session.silent()) return false;
    if (is_exec) session.end_transaction();
    output(session).append(kWithdrawnReply);
    return true;
  }
  const bool over = timeout->count() > 0 && loop_.waits().has_waited(session, *timeout);
  if (!leaderless || !(over || session.input_ended)) return false;
  resp::ReplyWriter(output(session), session.protocol).null_array();
  session.end_skipping();
  return true;
}

void Dispatcher::send_write(Session& session, const Row& row, uint64_t handled) {
  WriteTarget target{session.slot, session.id, session.silent(), false, row.spec};
  if (runs_script(*row.spec)) {
    target.script = WritingScripts::id_of(row.args);
    writes_.restrict_scripts(session.account->permissions);
    if (wants_script_arguments(session)) writes_.want_script_arguments();
  }
  ++session.writes_in_flight;
  writes_.add(target, session.protocol, row.args, handled);
}

// The client waits until there is something for it.
Verdict Dispatcher::run_blocking(Session& session, const Row& row, uint64_t handled) {
  lap();
  std::string& out = output(session);
  const size_t before = out.size();
  resp::ReplyWriter reply(out, session.protocol);
  ClientContext client(session, loop_, *this, node_, reply);
  loop_.blocked_writes().start(client, *row.spec, row.args, handled);
  account(session, row, std::string_view(out).substr(before));
  return Verdict::kDone;
}

WriteLoad Dispatcher::load_of(const Row& row) {
  if (runs_script(*row.spec)) return {.handled = writing_scripts_.handled_bytes(row.args)};
  return write_load(*row.spec, row.args, reader_, context_.now());
}

bool Dispatcher::logs_in(const Row& row) const {
  return row.spec == auth_ || (row.spec == hello_ && row.args.size() > 2);
}

Verdict Dispatcher::run_local(Session& session, const Row& row) {
  if (needs_read_point(session, row) && !may_read(session)) return hold_read(session, row);
  if (reads_store(*row.spec)) {
    if (std::string stale = staleness(session); !stale.empty()) return refuse(session, row, stale);
  }
  if (row.spec == exec_ && !has_room_for_transaction(session)) {
    loop_.waits().wait_for_writes(session);
    return Verdict::kWait;
  }
  lap();
  std::string& out = output(session);
  size_t before = out.size();
  resp::ReplyWriter reply(out, session.protocol);
  ClientContext client(session, loop_, *this, node_, reply);
  std::get<command::Local>(row.spec->handler).run(client, row.args);
  if (session.long_read) return Verdict::kDone;
  // The buffer may be shorter than before, because output shared with other connections is moved
  // out of it.
  account(session, row, std::string_view(out).substr(std::min(before, out.size())));
  return Verdict::kDone;
}

bool Dispatcher::needs_read_point(const Session& session, const Row& row) const {
  if (row.spec == exec_) return session.transaction.open && !will_abort(session);
  return row.spec == watch_ || reads_store(*row.spec);
}

bool Dispatcher::paused(const CommandSpec& spec, const Session& session) const {
  int64_t until = node_.paused_until_ns.load(std::memory_order_relaxed);
  if (until == 0 || node_.clock.monotonic().count() >= until) return false;
  if (!node_.pause_writes_only.load(std::memory_order_relaxed)) {
    return !has_flag(spec, command::kFlagAdmin) || is_write(spec);
  }
  if (waits_for_writes(spec)) return true;
  return &spec == exec_ &&
         std::ranges::any_of(session.transaction.commands, [](const QueuedCommand& command) {
           return waits_for_writes(*command.spec);
         });
}

Monotonic Dispatcher::lap() {
  if (lap_ == Monotonic(0)) lap_ = node_.clock.monotonic();
  return lap_;
}

void Dispatcher::account(Session& session, const Row& row, std::string_view reply) {
  const Monotonic ended = node_.clock.monotonic();
  account(session, row, reply, ended - std::exchange(lap_, ended));
}

void Dispatcher::account(Session& session, const Row& row, std::string_view reply,
                         Monotonic elapsed) {
  CommandStats& stats = stats_.by_command[row.spec];
  stats.note_call(elapsed);
  if (reply.starts_with('-')) {
    ++stats.failed;
    stats_.note_error(reply);
  }
  if (elapsed.count() >= node_.state.slow_command_ns.load(std::memory_order_relaxed)) {
    note_slow_command(context_, session, *row.spec, row.args, elapsed);
  }
}

std::string& Dispatcher::output(Session& session) {
  if (!session.silent()) return session.connection->out();
  scratch_.clear();
  return scratch_;
}

}  // namespace kvorum::server

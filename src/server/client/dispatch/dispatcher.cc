#include "server/client/dispatch/dispatcher.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "base/logger.h"
#include "command/etcd/redis_view.h"
#include "replica/members/feature_levels.h"
#include "server/client/dispatch/protected_mode.h"
#include "server/client/dispatch/transaction_reads.h"
#include "server/client/introspection/monitors.h"
#include "server/client/text.h"
#include "server/client/users/affected_requests.h"
#include "server/client/waiting/move_chains.h"
#include "server/client_memory.h"
#include "server/session/authentication.h"
#include "server/watch/watch_channel.h"
#include "server/writes/disk_admission.h"

namespace kvorum::server {

namespace {

using command::CommandSpec;
using command::Role;

// Whether a local command reads the store, and so depends on the session's consistency level.
bool reads_store(const CommandSpec& spec) {
  return is_local(spec) && has_flag(spec, command::kFlagWrite | command::kFlagReadOnly);
}

bool needs_all_writes(const Call& call) {
  const command::LocalRules& rules = call.spec->rules;
  return rules.needs == command::Needs::kAllWrites &&
         (rules.waiver == nullptr || !rules.waiver->applies(call.args));
}

// The row of the first queued command that needs all writes; null if there is none.
const CommandSpec* copier_in(const QueuedTransaction& transaction) {
  for (const QueuedCommand& queued : transaction.commands) {
    if (queued.spec->rules.needs != command::Needs::kAllWrites) continue;
    if (needs_all_writes({queued.spec, queued.views()})) return queued.spec;
  }
  return nullptr;
}

std::string subscriber_refusal(const CommandSpec& spec) {
  return fmt::format(
      "ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
      "allowed in this context",
      spec.name.substr(0, spec.name.find('|')));
}

// For the names that other stores use. Not in the command table, whose errors scripts can log.
std::string_view advice_for_unknown(std::string_view name) {
  const bool is_foreign = same_word(name, "put") || same_word(name, "delete");
  return is_foreign ? "(use SET to write a key, and DEL to delete one)" : "";
}

// A web page can make a browser send a POST request to this port, which must not run any command.
// As in Redis, the first line of such a request ends the connection.
bool is_http(std::string_view name) {
  return same_word(name, "post") || same_word(name, "host:");
}

Verdict close_http(Session& session) {
  log_warning("client {} {} closed: it speaks HTTP, perhaps a cross-protocol attack", session.id,
              session.info.address);
  session.close_now();
  return Verdict::kDone;
}

bool subscribes_to(bool (*is_channel)(std::string_view), const Session& session, const Call& call) {
  return may_watch(*call.spec) && session.port->serves_data() &&
         std::ranges::any_of(call.args, is_channel);
}

// Whether the command only begins once all earlier requests of its connection are answered. For
// reads, writes and EXEC, their routes decide.
bool needs_empty_queue(const Session& session, const Call& call) {
  if (queues(session, call)) return logs_in(call);
  return is_local(*call.spec) && !is_pipelined(*call.spec) && !call.is(Role::kExec);
}

bool needs_read_point(const Session& session, const Call& call) {
  if (call.is(Role::kExec)) return session.transaction.open && !will_abort(session);
  return call.is(Role::kWatch) || reads_store(*call.spec) || needs_all_writes(call);
}

// A view of a damaged store is lost if it has to list keys, and does not know which exist.
bool knows_its_keys(storage::Store& store) {
  const std::unique_ptr<storage::Reader> reader = store.new_reader();
  reader->begin().for_each_created_before({}, [](EventId, std::string_view) { return false; });
  const bool known = reader->consistent();
  reader->end();
  return known;
}

// For a node that serves what is left of a damaged store.
bool needs_intact_store(const CommandSpec& spec, storage::Store& store) {
  if (spec.role == Role::kCountsKeys) return !knows_its_keys(store);
  return (is_write(spec) && !runs_script(spec)) || spec.rules.needs == command::Needs::kLeader ||
         spec.role == Role::kTakeover || spec.role == Role::kArchive;
}

// CLIENT PAUSE must not run out a lease, so it holds neither the ports of etcd and Consul, nor the
// node's own clients, nor what renews a lock or a registration. Keys are qualified.
bool keeps_leases(const Session& session, const Call& call, const Config& config) {
  const PortPolicy& port = *session.port;
  if (port.relays_etcd || port.relays_consul || port.of_node) return true;
  if (call.spec->name == "renew") return true;
  const std::string& prefix = config.services.prefix;
  const auto is_registration = [&prefix](std::string_view key) {
    return key.starts_with(prefix) || (key.starts_with('/') && key.substr(1).starts_with(prefix));
  };
  const std::vector<std::string_view> keys = command::keys_of(*call.spec, call.args);
  return !prefix.empty() && !keys.empty() && !runs_script(*call.spec) &&
         std::ranges::all_of(keys, is_registration);
}

const CommandSpec* row_for(const PortPolicy& port, const NodeServices& node, command::Args args) {
  if (port.relays_etcd) return node.table.find(args);
  return port.serves_data() ? find_row(node, args) : port.own_commands->find(args);
}

}  // namespace

// XREAD and others read a stream, or the history of changes if its name begins with `__watch__:`.
const CommandSpec* find_row(const NodeServices& node, command::Args args) {
  if (command::is_qualified(args[0])) return nullptr;
  const CommandSpec* spec = node.table.find(args);
  if (spec != nullptr && !is_public(*spec)) return nullptr;
  if (spec == nullptr || spec->group != "stream") return spec;
  const CommandSpec* of_history = node.history_table.find_name(spec->name);
  if (of_history == nullptr) return spec;
  const bool reads_history =
      std::ranges::any_of(command::keys_of(*spec, args),
                          [](std::string_view name) { return name.starts_with(kWatchPrefix); });
  return reads_history ? of_history : spec;
}

Verdict Dispatcher::run(Session& session, command::Args args) {
  const bool serves_data = session.port->serves_data();
  if (renamed_.any() && serves_data && !session.port->prepares && !renamed_.translate(args)) {
    return answers_.refuse(session, {nullptr, args}, command::unknown_command(args));
  }
  Call call{row_for(*session.port, node_, args), args};
  if (call.spec == nullptr && is_http(args[0])) return close_http(session);
  if (const auto held = gate_.identify(session, call)) return *held;
  if (const std::string error = refusal(session, call); !error.empty()) {
    return answers_.refuse(session, call,
                           call.is(Role::kExec) ? abort_transaction(session, error) : error);
  }
  if (!session.requests.empty() && needs_empty_queue(session, call)) return Verdict::kWait;
  if (const auto held = hold_watch(session, call)) return *held;
  if (const auto held = gate_.admit(session, call)) return *held;
  const uint32_t database = database_of(session);
  if (shows_etcd(node_.settings.started(), database)) {
    if (const std::string error = redirect_to_etcd(session, call); !error.empty()) {
      session.watched.refused |= call.is(Role::kWatch);
      return answers_.refuse(session, call, error);
    }
  }
  call.args = qualified_.set(*call.spec, call.args, database);
  if (serves_data && paused(session, call)) return wait_while_paused(session, call);
  if (const auto held = gate_.pace_login(session, {call.spec, args})) return *held;
  if (is_write(*call.spec) && !is_blocking(*call.spec, args)) {
    moves_.note_write(session, *call.spec, call.args);
  }
  if (queues(session, call)) {
    to_.transactions.queue(session, call, logs_in(call));
    after_command(session, call);
    return Verdict::kDone;
  }
  if (serves_data && node_.monitors.load(std::memory_order_relaxed) > 0)
    return route_shown(session, call);
  Verdict verdict = route(session, call);
  if (verdict == Verdict::kDone) after_command(session, call);
  return verdict;
}

Verdict Dispatcher::refuse_dropped(Session& session) {
  const Call call{node_.table.find_name(session.parser.dropped_name()), {}};
  session.watched.refused |= call.is(Role::kWatch);
  return answers_.refuse_when_idle(session, call, kRequestDropped);
}

// Checks

std::string Dispatcher::refusal(const Session& session, const Call& call) const {
  const command::CommandTable& table =
      session.port->serves_data() ? node_.table : *session.port->own_commands;
  std::string error = table.refusal(call.spec, call.args);
  if (call.spec == nullptr && !call.args.empty() && session.port->serves_data()) {
    error += advice_for_unknown(call.args[0]);
  }
  if (!error.empty()) return error;
  const CommandSpec& spec = *call.spec;
  if (gate_.needs_login(session, call)) return std::string(kLoginRequired);
  // Such a link also carries the calls of clients that connect later.
  if (session.port->relays_etcd && session.account->user.name == command::acl::kDefaultUser) {
    const std::string_view denied = refusal_of_stranger(session, context_.config(), true);
    if (!denied.empty()) return std::string(denied);
  }
  const replica::Loading& loading = node_.state.loading;
  const bool replays = loading.active() && !waits_without_deadline(session, call);
  if ((replays || (loading.prepares() && !session.port->prepares)) &&
      (!has_flag(spec, command::kFlagLoading) || needs_read_point(session, call) ||
       subscribes_to(is_watch_channel, session, call))) {
    return loading.refusal(node_.state.applied_index.load(), node_.clock.monotonic());
  }
  // A node that began by joining is ready before it learns the level.
  if (node_.state.awaits_level() && !has_flag(spec, command::kFlagLoading))
    return fmt::format("LOADING {}", replica::kAwaitsLevel);
  if (std::string why = replica::level_refusal(spec, call.args, node_.state); !why.empty())
    return why;
  if (node_.state.read_only.load(std::memory_order_relaxed) &&
      needs_intact_store(spec, node_.store)) {
    return std::string(is_write(spec) ? replica::kDamagedReadOnly : why_view_is_lost(node_.state));
  }
  if (is_write(spec) && !runs_script(spec) &&
      !disk_admits(node_.state, call.args, has_flag(spec, command::kFlagDenyOom))) {
    return std::string(why_writes_are_refused(node_.state));
  }
  if (session.protocol == resp::Protocol::kResp2 && session.subscribed() &&
      !spec.rules.while_subscribed) {
    return subscriber_refusal(spec);
  }
  if (session.monitor && (!is_local(spec) || reads_store(spec) || needs_all_writes(call) ||
                          has_flag(spec, command::kFlagPubSub))) {
    return "ERR Replica can't interact with the keyspace";
  }
  if (session.transaction.open && has_flag(spec, command::kFlagNoMulti)) {
    return "ERR Command not allowed inside a transaction";
  }
  return {};
}

// Libraries do not repeat a subscription that has failed, and their program would keep its old copy
// of the keys. So a watch waits for the state, or for the end of a replay, whose changes are old.
// The node's own clients do repeat it.
bool Dispatcher::waits_without_deadline(const Session& session, const Call& call) const {
  return subscribes_to(node_.state.loading.active() ? is_watch_channel : is_state_channel, session,
                       call) &&
         !session.input.ended && !session.transaction.open && !session.port->of_node &&
         !session.port->in_process;
}

std::optional<Verdict> Dispatcher::hold_watch(Session& session, const Call& call) {
  if (!waits_without_deadline(session, call)) return std::nullopt;
  session.deadlines.note_progress();
  if (node_.state.loading.active()) return admission_.until_end_of_replay(session);
  return gate_.await_users(session, call);
}

// Returns an error if the command concerns keys, and the view of etcd's keys cannot serve it.
std::string Dispatcher::redirect_to_etcd(const Session& session, Call& call) {
  if (is_local(*call.spec) && !reads_store(*call.spec) && !call.is(Role::kWatch) &&
      !subscribes_to(is_watch_channel, session, call)) {
    return {};
  }
  if (!command::mvcc::is_in_view(*call.spec) || session.tracking != nullptr) {
    return std::string(command::mvcc::kNotInView);
  }
  redirected_.assign(1, command::mvcc::kRedisView);
  redirected_.insert(redirected_.end(), call.args.begin(), call.args.end());
  call = {node_.table.find(redirected_), redirected_};
  return replica::level_refusal(*call.spec, call.args, node_.state);
}

bool Dispatcher::paused(const Session& session, const Call& call) const {
  int64_t until = node_.paused_until_ns.load(std::memory_order_relaxed);
  if (until == 0 || node_.clock.monotonic().count() >= until) return false;
  if (keeps_leases(session, call, node_.settings.started())) return false;
  if (!node_.pause_writes_only.load(std::memory_order_relaxed)) {
    return !has_flag(*call.spec, command::kFlagAdmin) || is_write(*call.spec);
  }
  if (pauses_as_write(call)) return true;
  return call.is(Role::kExec) &&
         std::ranges::any_of(session.transaction.commands, [this](const QueuedCommand& queued) {
           return pauses_as_write({queued.spec, queued.views()});
         });
}

// Whether CLIENT PAUSE WRITE delays the command. As in Redis, SCRIPT is no write for that purpose:
// clients need SCRIPT LOAD for scripts that only read.
bool Dispatcher::pauses_as_write(const Call& call) const {
  const CommandSpec& spec = *call.spec;
  if (has_flag(spec, command::kFlagWrite | command::kFlagPublishes)) return true;
  if (!is_write(spec)) return false;
  if (runs_script(spec)) return !to_.scripts.declares_no_writes(call).value_or(false);
  return spec.group != "scripting";
}

// A script that is missing here may have been loaded on another node a moment ago.
Verdict Dispatcher::wait_while_paused(Session& session, const Call& call) {
  const bool may_lag = runs_script(*call.spec) && !may_read(session, node_.state, node_.clock) &&
                       session.input.command_end > session.deadlines.expired_to &&
                       !to_.scripts.declares_no_writes(call).has_value();
  if (!may_lag) return admission_.until_end_of_pause(session);
  return session.requests.empty() ? admission_.until_read_point(session, call) : Verdict::kWait;
}

// Routing

Verdict Dispatcher::route(Session& session, const Call& call) {
  if (runs_script(*call.spec)) return to_.scripts.run(session, call);
  if (is_write(*call.spec)) return to_.writes.run(session, call);
  if (is_local(*call.spec)) return run_local(session, call);
  if (session.pipeline.woke_moves && session.consistency != Consistency::kEventual) {
    if (session.requests.empty()) moves_.wait(session);
    return Verdict::kWait;
  }
  return to_.reads.run(session, call);
}

// MONITOR shows a command after it ran, and the commands of a transaction before its EXEC.
Verdict Dispatcher::route_shown(Session& session, const Call& call) {
  std::vector<QueuedCommand> queued;
  if (call.is(Role::kExec) && !session.transaction.broken) queued = session.transaction.commands;
  const uint32_t before = session.database;
  Verdict verdict = route(session, call);
  if (verdict == Verdict::kWait) return verdict;
  const uint32_t database =
      queued.empty() ? session.database : monitors_.show_queued(session, before, queued);
  monitors_.show(session, database, *call.spec, call.args);
  after_command(session, call);
  return verdict;
}

// An EXEC that will run its commands.
Verdict Dispatcher::run_transaction(Session& session, const Call& call) {
  if (std::ranges::any_of(session.transaction.commands, changes_data)) {
    if (const std::optional<Verdict> held = admission_.before_write(session, call)) return *held;
  }
  if (const CommandSpec* copier = copier_in(session.transaction)) {
    if (!session.requests.empty()) return Verdict::kWait;
    if (const std::optional<Verdict> held = admission_.before_copy(session, call, *copier))
      return *held;
  }
  if (!to_.transactions.is_sent_at_once(session)) {
    if (to_.transactions.ride(session, call)) return Verdict::kDone;
    const bool follows_messages = session.requests.in_batch() == 0 && only_publishes(session);
    if (!session.requests.empty() && !follows_messages) return Verdict::kWait;
    if (!may_read(session, node_.state, node_.clock))
      return admission_.until_read_point(session, call);
  }
  if (!to_.transactions.has_room(session)) return admission_.until_room(session, call);
  to_.locals.run(session, call);
  return Verdict::kDone;
}

Verdict Dispatcher::run_local(Session& session, const Call& call) {
  if (call.is(Role::kChangesUsers)) {
    if (const std::optional<Verdict> held = admission_.before_write(session, call)) return *held;
  }
  if (needs_all_writes(call)) {
    if (const std::optional<Verdict> held = admission_.before_copy(session, call, *call.spec))
      return *held;
  } else if (reads_store(*call.spec) || subscribes_to(is_state_channel, session, call)) {
    if (const std::optional<Verdict> held = admission_.before_read(session, call)) return *held;
  } else if (needs_read_point(session, call)) {
    if (call.is(Role::kExec)) return run_transaction(session, call);
    if (!may_read(session, node_.state, node_.clock))
      return admission_.until_read_point(session, call);
  }
  if (to_.locals.awaits_messages(session, call)) return Verdict::kWait;
  if (has_flag(*call.spec, command::kFlagPublishes)) {
    to_.locals.publish(session, call);
  } else {
    to_.locals.run(session, call);
  }
  return Verdict::kDone;
}

void Dispatcher::after_command(Session& session, const Call& call) {
  ++stats_.commands;
  ++session.info.commands;
  session.info.last_command = call.spec->name;
  if (session.requests.is_blocked()) note_blocked(session, *call.spec, call.args);
  if (call.is(Role::kListing) && session.login.listing == LoginState::Listing::kNone) {
    session.login.listing = LoginState::Listing::kCurrent;
  }
  answers_.measure_request(session, call);
  to_.scripts.after_command(session);
  // While an EXEC or a long read is running, its reply is still to come.
  if (!session.running && !session.requests.has_long_read()) session.end_skipping();
  if (session.tracking != nullptr) end_caching(session, call.spec);
}

}  // namespace kvorum::server

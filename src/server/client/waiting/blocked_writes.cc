#include "server/client/waiting/blocked_writes.h"

#include <algorithm>
#include <chrono>

#include "base/check.h"
#include "base/feature_level.h"
#include "command/brief.h"
#include "command/handled_value.h"
#include "command/parse.h"
#include "command/table.h"
#include "server/client/auditing.h"
#include "server/client/loop_group.h"
#include "server/client/loop_notes.h"
#include "server/client/read_rules.h"
#include "server/client/write_load.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::Keyspace;

constexpr std::chrono::milliseconds kBlockedPollPeriod{20};
constexpr uint32_t kBlockingInUseTicks = 600;

std::vector<std::string_view> views_of(const std::vector<std::string>& words) {
  return {words.begin(), words.end()};
}

// nullopt: an error reply was written.
std::optional<std::chrono::milliseconds> parse_timeout_of(const command::Blocking& blocking,
                                                          Args args, resp::ReplyWriter& reply) {
  if (!blocking.timeout_in_ms) return command::parse_timeout(blocking.timeout(args), reply);
  const std::optional<int64_t> timeout = command::parse_integer(blocking.timeout(args), reply);
  return timeout ? std::optional(std::chrono::milliseconds(*timeout)) : std::nullopt;
}

// Commands of one group wait for the same thing, unless they say more.
std::string queue_of(const command::CommandSpec& spec, Args args) {
  const command::Blocking& blocking = *std::get<command::Write>(spec.handler).blocking;
  std::string name(spec.group);
  if (blocking.polls_for != nullptr) name.append(blocking.polls_for(args));
  if (blocking.served_as != nullptr) name.append(" ").append(blocking.served_as(args));
  return name;
}

WaitingLines::Demand demand_of(const command::CommandSpec& spec, Args args) {
  const auto& write = std::get<command::Write>(spec.handler);
  if (write.blocking->only_first_key) {
    return {{std::string(args[1])}, queue_of(spec, args), 1, args[1] == args[2]};
  }
  const std::vector<std::string_view> keys = command::keys_of(spec, args);
  const auto handled = write.handles != nullptr ? write.handles(args) : std::nullopt;
  const uint64_t takes = handled ? handled->elements_max : WaitingLines::kTakesAll;
  return {{keys.begin(), keys.end()},
          queue_of(spec, args),
          std::clamp<uint64_t>(takes, 1, WaitingLines::kTakesAll)};
}

// An early try may fail because the write before it did. That must not end the wait, unless the try
// may have taken something. An error that does concern the waiter recurs in a regular try.
bool failed_without_effect(const WriteReply& reply) {
  if (!reply.failed) return reply.bytes.starts_with("-WRONGTYPE");
  return reply.bytes.find("nothing was written") != std::string_view::npos;
}

// The elements may have become too long for this try's log entry. Then nothing was removed.
bool found_nothing(std::string_view reply) {
  return is_null_reply(reply) || reply == kWithdrawnReply ||
         (reply.starts_with('-') && reply.substr(1).starts_with(command::kNotReturned));
}

// Why a client cannot wait with so many arguments; empty if it can.
std::string keys_refusal(size_t count, const LoopContext& loop) {
  constexpr size_t kEarlyKeysMax = 10'000;
  constexpr size_t kAwaitedKeyBytes = 256;
  if (count <= kEarlyKeysMax) return {};
  if (!loop.feature_level().has_any_size()) {
    return fmt::format("ERR below feature level {}, a client can wait for at most {} keys",
                       kAnySize, kEarlyKeysMax);
  }
  if (count * kAwaitedKeyBytes <= pending_bytes_max_of(loop.config())) return {};
  return "ERR waiting for so many keys would take more than server.max_pending_bytes";
}

void write_unblocked(Unblock how, resp::ReplyWriter& reply) {
  how == Unblock::kError ? reply.error(kUnblocked) : reply.null_array();
}

}  // namespace

std::optional<std::chrono::milliseconds> timeout_of(const command::CommandSpec& spec, Args args) {
  if (const auto* read = std::get_if<command::Read>(&spec.handler)) {
    const auto ms = read->waiting != nullptr ? read->waiting->timeout_ms(args) : std::nullopt;
    if (!ms) return std::nullopt;
    return std::chrono::milliseconds(std::min(*ms, static_cast<uint64_t>(kTimeoutMax.count())));
  }
  const auto* write = std::get_if<command::Write>(&spec.handler);
  if (write == nullptr || write->blocking == nullptr) return std::nullopt;
  if (write->blocking->waits != nullptr && !write->blocking->waits(args)) return std::nullopt;
  std::string unused;
  resp::ReplyWriter reply(unused, resp::Protocol::kResp2);
  const auto timeout = parse_timeout_of(*write->blocking, args, reply);
  return timeout ? std::optional(std::min(*timeout, kTimeoutMax)) : std::nullopt;
}

void BlockedWrites::start(ClientContext& client, const command::CommandSpec& spec, Args args,
                          uint64_t handled_bytes) {
  const command::Blocking& blocking = *std::get<command::Write>(spec.handler).blocking;
  const auto timeout = parse_timeout_of(blocking, args, client.reply());
  if (!timeout) return;
  const std::string refusal = keys_refusal(args.size(), loop_);
  if (!refusal.empty()) return client.reply().error(refusal);
  Session& session = client.session();
  session.blocked = true;
  in_use_ticks_ = kBlockingInUseTicks;
  WaitingLines::Demand demand = demand_of(spec, args);
  for (const std::string& key : demand.keys) serve_if_touched(key);
  const uint64_t number = lines_.join(std::move(demand), loop_.node.clock.wall_us());
  Waiter& waiter = waiters_
                       .emplace(number, Waiter{.deferred = client.defer(),
                                               .session = session.reference(),
                                               .spec = &spec,
                                               .words = {args.begin(), args.end()},
                                               .deadline = {},
                                               .ended = {}})
                       .first->second;
  waiter.args = views_of(waiter.words);
  by_session_.emplace(session.id, number);
  if (timeout->count() > 0) {
    waiter.deadline = loop_.now() + std::min(*timeout, kTimeoutMax);
    deadlines_.emplace(*waiter.deadline, number);
    set_timer();
  }
  if (blocking.polls_for != nullptr && !blocking.polls_for(args).empty()) {
    if (polling_.empty()) poll_timer_.every(kBlockedPollPeriod);
    polling_.insert(number);
  }
  // First, so that whatever is not in the view yet comes as a change.
  for (const std::string& key : lines_.demand(number).keys) {
    if (keys_[key].waiters++ == 0) subscribers_.await_key(key);
  }
  if (is_move(waiter)) loop_.node.awaited_moves.add(args[1]);
  try_newcomer(session, number, waiter, handled_bytes);
  // The client may have left, so it does not wait for what may never happen.
  if (session.input_ended) unblock(session.id, Unblock::kTimeout);
}

// The other loops do not hear of a client that has its turn at once.
void BlockedWrites::try_newcomer(const Session& session, uint64_t number, Waiter& waiter,
                                 uint64_t handled_bytes) {
  const Finding found = look_at_keys(number, waiter);
  waiter.since = found.newest;
  const bool must_run = found.unclear || blocking(waiter).needs_keys;
  if (found.turn && !must_run) {
    const std::string& key = lines_.demand(number).keys[found.key];
    if (lines_.is_next(number)) {
      lines_.begin_try(*found.turn, key);
      return send(number, waiter, waiter.args, handled_bytes);
    }
    // Its earlier keys have nothing, so its try needs no other key.
    const Turn turn{number, found.turn->claim};
    if (found.skips) short_.insert(key);
    if (found.skips || !try_key(key, turn, Basis::kStored)) exchange_.announce(number);
    return;
  }
  if (!found.turn) exchange_.announce(number);
  // This node may lack something that was acknowledged before.
  if (must_run ||
      (lines_.is_alone(number) && !may_read(session, loop_.node.state, loop_.node.clock))) {
    lines_.begin_probe(number);
    send(number, waiter, waiter.args, handled_bytes);
  }
}

BlockedWrites::Finding BlockedWrites::look_at_keys(uint64_t number, const Waiter& waiter) {
  const std::vector<std::string>& names = lines_.demand(number).keys;
  Finding found;
  const bool whole = reader_.look([&](const command::DataView& view) {
    Keyspace keys(view, reader_.now(loop_.now()), 0);
    found = {.turn = {}, .newest = keys.newest_change()};
    for (size_t i = 0; i < names.size() && !found.turn && !found.unclear; ++i) {
      const uint64_t stored = blocking(waiter).serves(keys, waiter.args, names[i]);
      found.turn = lines_.turn_of_last(number, i, supply_of(names[i], waiter, stored));
      found.key = i;
      found.unclear = stored == 0 && keys.find_header(names[i], Keyspace::Miss::kQuiet);
      found.skips |= stored > 0 && !found.turn;
    }
  });
  found.unclear |= !whole;
  return found;
}

bool BlockedWrites::could_overtake(const command::CommandSpec& spec, command::Args args) const {
  return std::ranges::any_of(command::keys_of(spec, args),
                             [this](std::string_view key) { return lines_.is_awaited(key); });
}

void BlockedWrites::note_write(const command::CommandSpec& spec, Args args, bool conditional) {
  const replica::NodeState& state = loop_.node.state;
  if (!may_feed_waiters(spec, args) || state.leader_id.load() == 0) return;
  const uint64_t elements = conditional ? 0 : elements_pushed(spec, args);
  if (elements > 0) {
    pushes_.add(args[1], spec.group, elements, writes_.next().batch, state.visible_index.load());
  }
  if (keys_.empty()) return;
  fed_batch_ = writes_.next().batch;
  for (const std::string_view key : command::keys_of(spec, args)) {
    if (keys_.contains(key)) fed_.push_back({std::string(key), elements > 0});
  }
}

// A write that may add nothing is followed only by the first of a line. If the second followed the
// next such write, it could get the first element.
void BlockedWrites::serve_fed() {
  // First, or guesses could keep a waiter from the elements that its other keys have.
  serve_touched();
  // Only the log shows which of several keys gets its elements first.
  const bool several =
      std::ranges::any_of(fed_, [this](const FedKey& fed) { return fed.key != fed_.front().key; });
  for (const auto& [key, counted] : fed_) {
    if (several || !counted) keys_.at(key).unsettled_batch = fed_batch_;
  }
  for (const auto& [key, counted] : fed_) {
    for (const uint64_t first : lines_.first_idle(key)) {
      const Waiter& waiter = waiters_.at(first);
      const Turn guess{first, 0, true};
      if (counted) {
        serve(key, first, supply_of(key, waiter, 0));
      } else if (!stopped_ && !lines_.turns(key, lines_.demand(first).queue, {0, 1}).empty() &&
                 may_try(key, guess)) {
        try_key(key, guess, Basis::kGuess);
      }
      // Together with the stored elements, there may be enough.
      if (!waiter.in_flight) short_.insert(key);
    }
  }
  fed_.clear();
}

void BlockedWrites::send(uint64_t number, Waiter& waiter, Args args, uint64_t handled_bytes) {
  waiter.in_flight = true;
  ++tries_;
  if (is_move(waiter)) {
    waiter.feeds_move = loop_.node.awaited_moves.may_have(args[2]);
    chains_.move_sent();
  }
  WriteTarget target{waiter.session.slot, waiter.session.session_id, false, false, waiter.spec};
  target.blocked = number;
  target.brief = command::is_brief(*waiter.spec, args);
  waiter.write = writes_.next();
  if (const Session* session = loop_.sessions.find(waiter.session)) {
    writes_.sign(author_of_keys(loop_.node, *session));
    writes_.set_caller(caller_of(*session));
  }
  writes_.add(target, waiter.deferred.protocol(), args, handled_bytes);
}

void BlockedWrites::withdraw(uint64_t number, const Waiter& waiter) {
  ClientLoop& own = loop_.node.loops.loop(loop_.number);
  writes_.withdraw(waiter.write, [&own, number] {
    own.post_task([number](ClientLoop& loop) { loop.blocked_writes().withdrawn(number); });
  });
}

// The try will have no effect, so its client need not wait for its outcome.
void BlockedWrites::withdrawn(uint64_t number) {
  const auto found = waiters_.find(number);
  if (found == waiters_.end() || std::exchange(found->second.gone, true)) return;
  const Waiter& waiter = found->second;
  by_session_.erase(waiter.session.session_id);
  if (!waiter.ended) return;
  waiter.deferred.reply([&](resp::ReplyWriter& reply) { write_unblocked(*waiter.ended, reply); });
}

void BlockedWrites::stop() {
  stopped_ = true;
  for (const auto& [number, waiter] : waiters_) {
    if (waiter.in_flight) withdraw(number, waiter);
  }
}

bool BlockedWrites::is_trying(const Session& session) const {
  const auto number = by_session_.find(session.id);
  return number != by_session_.end() && waiters_.at(number->second).in_flight;
}

void BlockedWrites::tried(uint64_t number, const WriteReply& reply) {
  const auto found = waiters_.find(number);
  CHECK(found != waiters_.end() && found->second.in_flight, "nobody waits for write {}", number);
  Waiter& waiter = found->second;
  waiter.in_flight = false;
  --tries_;
  if (!reply.failed) stalled_ticks_ = 0;
  if (is_move(waiter)) {
    // After an error, the element is still there for the next in line.
    if (waiter.feeds_move || reply.bytes.starts_with('-')) loop_.node.awaited_moves.note_link();
    chains_.move_tried();
  }
  if (waiter.gone) return remove(found);
  const bool in_vain = found_nothing(reply.bytes) || (waiter.early && failed_without_effect(reply));
  if (!in_vain) {
    if (reply.bytes.starts_with('-')) loop_.stats.note_error(reply.bytes);
    // It no longer waits for anything but this reply, which a node that stops must deliver.
    if (Session* session = loop_.sessions.find(waiter.session)) session->blocked = false;
    const Deferred deferred = waiter.deferred;
    remove(found);
    return deferred.complete(std::string(reply.bytes));
  }
  if (waiter.ended) return answer(found, *waiter.ended);
  lines_.end_try(number);
  exchange_.announce(number);
}

void BlockedWrites::touch(const std::string& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || std::exchange(found->second.touched, true)) return;
  touched_.push_back(key);
}

void BlockedWrites::passed(const command::HistoryEvent& event) {
  const auto found = keys_.empty() ? keys_.end() : keys_.find(event.key);
  if (found == keys_.end()) return;
  std::optional<EventId>& first = found->second.first_entry;
  if (!first && event.kind->number == command::events::kXAdd.number) first = event.id;
  touch(found->first);
}

void BlockedWrites::gap() {
  for (const auto& [key, awaited] : keys_) touch(key);
}

void BlockedWrites::resume() {
  for (const std::string& key : std::exchange(crowded_, {})) touch(key);
}

void BlockedWrites::finish_turn() {
  // Set before the index is read, so that no move of the index is missed.
  const bool awaits = exchange_.is_behind() && !waiters_.empty();
  if (awaits != awaits_applied_.load()) awaits_applied_.store(awaits);
  const uint64_t applied = loop_.node.state.applied_index.load();
  exchange_.catch_up(applied);
  pushes_.answered(writes_.answered().batch);
  for (const std::string& key : std::exchange(short_, {})) touch(key);
  serve_touched();
  const bool able = !stopped_ && stalled_ticks_ < WaiterExchange::kPatienceTicks;
  for (std::string& note : exchange_.take_notes(applied, able)) {
    broadcast_loop_note(loop_.node, loop_.number, LoopTopic::kWaiters, std::move(note));
  }
  // After the notes, so that the next round of a chain knows who has left.
  chains_.finish_turn();
}

void BlockedWrites::look_after() {
  stalled_ticks_ = tries_ > 0 || !crowded_.empty() ? stalled_ticks_ + 1 : 0;
  if (waiters_.empty() && in_use_ticks_ > 0) --in_use_ticks_;
  exchange_.tick(loop_.node.state.applied_index.load());
  chains_.look_after();
}

void BlockedWrites::serve_touched() {
  for (const std::string& key : std::exchange(touched_, {})) serve_if_touched(key);
}

void BlockedWrites::serve_if_touched(const std::string& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || !std::exchange(found->second.touched, false)) return;
  bool has_any = false;
  for (const uint64_t first : lines_.first_idle(key)) {
    const Waiter& waiter = waiters_.at(first);
    const uint64_t stored = served_by(key, waiter);
    has_any |= stored > 0;
    serve(key, first, supply_of(key, waiter, stored));
  }
  if (!has_any) found->second.first_entry.reset();
}

// Serves the line in which the waiter `first` stands.
void BlockedWrites::serve(const std::string& key, uint64_t first, WaitingLines::Supply supply) {
  if (stopped_ || supply.expected == 0) return;
  for (const Turn turn : lines_.turns(key, lines_.demand(first).queue, supply)) {
    if (!may_try(key, turn)) return;
    if (!try_key(key, turn, turn.early ? Basis::kPush : Basis::kStored)) return;
  }
}

WaitingLines::Supply BlockedWrites::supply_of(const std::string& key, const Waiter& waiter,
                                              uint64_t stored) {
  pushes_.answered(writes_.answered().batch);
  const uint64_t visible = loop_.node.state.visible_index.load();
  return {stored, pushes_.expected(key, waiter.spec->group, stored, visible)};
}

uint64_t BlockedWrites::served_by(const std::string& key, const Waiter& waiter) {
  uint64_t count = 0;
  const bool whole = reader_.look([&](const command::DataView& view) {
    Keyspace keys(view, reader_.now(loop_.now()), 0);
    count = blocking(waiter).serves(keys, waiter.args, key);
  });
  return whole ? count : 1;
}

// False: there is no room for it now.
bool BlockedWrites::try_key(const std::string& key, Turn turn, Basis basis) {
  Waiter& waiter = waiters_.at(turn.number);
  const std::vector<std::string> words = words_of_try(key, turn);
  const std::vector<std::string_view> args = views_of(words);
  const uint64_t handled = write_load(*waiter.spec, args, reader_, loop_.now()).bytes();
  if (writes_.congested() || !writes_.has_room_for(handled)) {
    crowded_.push_back(key);
    return false;
  }
  waiter.early = basis != Basis::kStored;
  basis == Basis::kGuess ? lines_.begin_probe(turn.number) : lines_.begin_try(turn, key);
  send(turn.number, waiter, args, handled);
  return true;
}

bool BlockedWrites::unblock(uint64_t session_id, Unblock how) {
  const auto number = by_session_.find(session_id);
  if (number == by_session_.end()) return false;
  const auto found = waiters_.find(number->second);
  if (found->second.in_flight) {
    found->second.ended = how;
    withdraw(found->first, found->second);
  } else {
    answer(found, how);
  }
  return true;
}

void BlockedWrites::drop(const Session& session) {
  const auto number = by_session_.find(session.id);
  if (number == by_session_.end()) return;
  const auto found = waiters_.find(number->second);
  if (!found->second.in_flight) return remove(found);
  withdraw(found->first, found->second);
  found->second.gone = true;
  by_session_.erase(number);
}

void BlockedWrites::answer(Waiters::iterator waiter, Unblock how) {
  const Deferred deferred = waiter->second.deferred;
  remove(waiter);
  deferred.reply([how](resp::ReplyWriter& reply) { write_unblocked(how, reply); });
}

void BlockedWrites::remove(Waiters::iterator waiter) {
  const uint64_t number = waiter->first;
  if (is_move(waiter->second)) loop_.node.awaited_moves.remove(waiter->second.args[1]);
  for (const std::string& key : lines_.demand(number).keys) {
    const auto awaited = keys_.find(key);
    if (--awaited->second.waiters > 0) continue;
    keys_.erase(awaited);
    subscribers_.release_key(key);
  }
  exchange_.retract(number);
  lines_.remove({number, lines_.loop()});
  if (waiter->second.deadline) deadlines_.erase({*waiter->second.deadline, number});
  if (!waiter->second.gone) by_session_.erase(waiter->second.session.session_id);
  if (polling_.erase(number) > 0 && polling_.empty()) poll_timer_.cancel();
  waiters_.erase(waiter);
}

void BlockedWrites::time_passed() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= loop_.now()) {
    const uint64_t number = deadlines_.begin()->second;
    deadlines_.erase(deadlines_.begin());
    const auto found = waiters_.find(number);
    found->second.deadline.reset();
    if (!found->second.gone) unblock(found->second.session.session_id, Unblock::kTimeout);
  }
  set_timer();
}

void BlockedWrites::poll() {
  for (const uint64_t number : polling_) {
    for (const std::string& key : lines_.demand(number).keys) touch(key);
  }
}

void BlockedWrites::set_timer() {
  if (deadlines_.empty()) return timer_.cancel();
  const Monotonic left = deadlines_.begin()->first - loop_.now();
  timer_.once(std::chrono::ceil<std::chrono::milliseconds>(std::max(left, Monotonic(0))));
}

}  // namespace kvorum::server

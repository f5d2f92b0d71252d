#include "server/client/waiting/blocked_writes.h"

#include <algorithm>
#include <chrono>

#include "base/check.h"
#include "base/feature_level.h"
#include "command/brief.h"
#include "command/handled_value.h"
#include "command/parse.h"
#include "command/table.h"
#include "server/client/loop_group.h"
#include "server/client/read_rules.h"
#include "server/client/write_load.h"

namespace kvorum::server {

namespace {

using command::Args;
using command::Keyspace;

constexpr std::chrono::milliseconds kBlockedPollPeriod{20};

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
  if (loop.feature_level() < kAnySize) {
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
  const uint64_t number = ++last_number_;
  Waiter& waiter = waiters_
                       .emplace(number, Waiter{.deferred = client.defer(),
                                               .session = session.reference(),
                                               .spec = &spec,
                                               .words = {args.begin(), args.end()},
                                               .keys = {},
                                               .queue = queue_of(spec, args),
                                               .deadline = {},
                                               .tried_key = {},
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
  wait_for_keys(number, waiter, args);
  if (is_move(waiter)) loop_.node.awaited_moves.add(args[1]);
  const bool first = is_first(number, waiter);
  if (may_find_something(session, waiter, first)) {
    send(number, waiter, waiter.args, handled_bytes);
  } else if (!first) {
    touch_keys(waiter);
  }
  // The client may have left, so it does not wait for what may never happen.
  if (session.input_ended) unblock(session.id, Unblock::kTimeout);
}

void BlockedWrites::wait_for_keys(uint64_t number, Waiter& waiter, Args args) {
  std::vector<std::string_view> names = command::keys_of(*waiter.spec, args);
  if (blocking(waiter).only_first_key) names.resize(1);
  for (const std::string_view name : names) {
    std::string key(name);
    AwaitedKey& awaited = keys_[key];
    if (awaited.queues.empty()) subscribers_.await_key(key);
    const bool named_twice = !awaited.queues[waiter.queue].waiters.insert(number).second;
    if (!named_twice) waiter.keys.push_back(std::move(key));
  }
}

// False: somebody who began earlier waits for the same.
bool BlockedWrites::is_first(uint64_t number, const Waiter& waiter) const {
  return std::ranges::all_of(waiter.keys, [&](const std::string& key) {
    return *keys_.at(key).queues.at(waiter.queue).waiters.begin() == number;
  });
}

// Whether to try the write at once. Also true for a key of another type, because the client must be
// told, and if this node may lack something that was acknowledged before.
bool BlockedWrites::may_find_something(const Session& session, const Waiter& waiter, bool first) {
  if (blocking(waiter).needs_keys) return true;
  if (first && !may_read(session, loop_.node.state, loop_.node.clock)) return true;
  bool found = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    Keyspace keys(view, reader_.now(loop_.now()), 0);
    found = std::ranges::any_of(waiter.keys, [&](const std::string& key) {
      return keys.find_header(key, Keyspace::Miss::kQuiet) &&
             (first || blocking(waiter).serves(keys, waiter.args, key) == 0);
    });
  });
  return found || !whole;
}

void BlockedWrites::send(uint64_t number, Waiter& waiter, Args args, uint64_t handled_bytes) {
  waiter.in_flight = true;
  if (is_move(waiter)) {
    waiter.feeds_move = loop_.node.awaited_moves.may_have(args[2]);
    chains_.move_sent();
  }
  WriteTarget target{waiter.session.slot, waiter.session.session_id, false, false, waiter.spec};
  target.blocked = number;
  target.brief = command::is_brief(*waiter.spec, args);
  waiter.write = writes_.next();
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
  if (is_move(waiter)) {
    // After an error, the element is still there for the next in line.
    if (waiter.feeds_move || reply.bytes.starts_with('-')) loop_.node.awaited_moves.note_link();
    chains_.move_tried();
  }
  if (!waiter.tried_key.empty()) {
    if (takes_away(waiter)) --keys_.at(waiter.tried_key).queues.at(waiter.queue).in_flight;
    waiter.tried_key.clear();
  }
  // There may be more for others, or something has arrived since.
  touch_keys(waiter);
  if (waiter.gone) return remove(found);
  if (reply.failed || !found_nothing(reply.bytes)) {
    if (reply.bytes.starts_with('-')) loop_.stats.note_error(reply.bytes);
    // It no longer waits for anything but this reply, which a node that stops must deliver.
    if (Session* session = loop_.sessions.find(waiter.session)) session->blocked = false;
    const Deferred deferred = waiter.deferred;
    remove(found);
    return deferred.complete(std::string(reply.bytes));
  }
  if (waiter.ended) answer(found, *waiter.ended);
}

void BlockedWrites::touch(const std::string& key) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || std::exchange(found->second.touched, true)) return;
  touched_.push_back(key);
}

void BlockedWrites::touch_keys(const Waiter& waiter) {
  for (const std::string& key : waiter.keys) touch(key);
}

void BlockedWrites::passed(const command::HistoryEvent& event) {
  if (!keys_.empty()) touch(std::string(event.key));
}

void BlockedWrites::gap() {
  for (const auto& [key, awaited] : keys_) touch(key);
}

void BlockedWrites::resume() {
  for (const std::string& key : std::exchange(crowded_, {})) touch(key);
}

void BlockedWrites::finish_turn() {
  if (stopped_) return;
  for (const std::string& key : std::exchange(touched_, {})) {
    const auto found = keys_.find(key);
    if (found == keys_.end()) continue;
    found->second.touched = false;
    for (auto& [name, queue] : found->second.queues) serve(key, queue);
  }
  chains_.finish_turn();
}

void BlockedWrites::serve(const std::string& key, Queue& queue) {
  const uint64_t count = served_by(key, waiters_.at(*queue.waiters.begin()));
  uint64_t available = count - std::min(count, queue.in_flight);
  for (auto number = queue.waiters.begin(); available > 0 && number != queue.waiters.end();
       ++number) {
    Waiter& waiter = waiters_.at(*number);
    if (waiter.in_flight) continue;
    if (!try_key(key, *number, waiter)) return crowded_.push_back(key);
    if (takes_away(waiter)) {
      --available;
      ++queue.in_flight;
    }
  }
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
bool BlockedWrites::try_key(const std::string& key, uint64_t number, Waiter& waiter) {
  const std::vector<std::string> words = blocking(waiter).with_key(waiter.args, key);
  const std::vector<std::string_view> args = views_of(words);
  const uint64_t handled = write_load(*waiter.spec, args, reader_, loop_.now()).bytes();
  if (writes_.congested() || !writes_.has_room_for(handled)) return false;
  waiter.tried_key = key;
  send(number, waiter, args, handled);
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
  for (const std::string& key : waiter->second.keys) {
    const auto awaited = keys_.find(key);
    const auto queue = awaited->second.queues.find(waiter->second.queue);
    queue->second.waiters.erase(number);
    if (queue->second.waiters.empty()) awaited->second.queues.erase(queue);
    if (!awaited->second.queues.empty()) continue;
    keys_.erase(awaited);
    subscribers_.release_key(key);
  }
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
  for (const uint64_t number : polling_) touch_keys(waiters_.at(number));
}

void BlockedWrites::set_timer() {
  if (deadlines_.empty()) return timer_.cancel();
  const Monotonic left = deadlines_.begin()->first - loop_.now();
  timer_.once(std::chrono::ceil<std::chrono::milliseconds>(std::max(left, Monotonic(0))));
}

}  // namespace kvorum::server

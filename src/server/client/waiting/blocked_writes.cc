#include "server/client/waiting/blocked_writes.h"

#include <algorithm>

#include "base/check.h"
#include "base/feature_level.h"
#include "command/brief.h"
#include "command/handled_value.h"
#include "command/parse.h"
#include "command/table.h"
#include "server/channel/channel.h"
#include "server/client/loops.h"
#include "server/reads/read_rules.h"
#include "server/session/authentication.h"
#include "server/writes/auditing.h"
#include "server/writes/write_load.h"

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

// An optimistic try may fail because the write before it did. That must not end the wait, unless
// the try may have taken something. An error that does concern the waiter recurs in a regular try.
bool failed_without_effect(const WriteReply& reply) {
  if (!reply.failed) return reply.bytes.starts_with("-WRONGTYPE");
  return reply.bytes.find("nothing was written") != std::string_view::npos;
}

// The users changed while the try was in flight, and it was not executed.
bool is_forbidden(std::string_view reply) {
  return reply.starts_with("-NOAUTH") || reply.starts_with("-NOPERM");
}

// The elements may have become too long for this try's log entry. Then nothing was removed.
bool found_nothing(std::string_view reply) {
  return is_null_reply(reply) || reply == kWithdrawnReply ||
         (reply.starts_with('-') && reply.substr(1).starts_with(command::kNotReturned));
}

// Why a client cannot wait with so many arguments; empty if it can.
std::string keys_refusal(size_t count, const LoopContext& loop) {
  constexpr size_t kKeysAlwaysAllowed = 10'000;
  constexpr size_t kAwaitedKeyBytes = 256;
  if (count <= kKeysAlwaysAllowed) return {};
  if (count * kAwaitedKeyBytes <= pending_bytes_max_of(loop.config())) return {};
  return "ERR waiting for so many keys would take more than server.max_pending_bytes";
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

// What the scheduler knows of a taker.
class BlockedWrites::Ticket final : public Waiter {
 public:
  Ticket(BlockedWrites& writes, uint64_t number) : writes_(writes), number_(number) {}

  std::optional<std::string> retry() override {
    for (const std::string& key : writes_.lines_.demand(number_).keys) writes_.keys_.set_ready(key);
    return std::nullopt;
  }
  bool stop(Cancel /*why*/) override { return writes_.stop(number_); }

 private:
  BlockedWrites& writes_;
  const uint64_t number_;
};

void BlockedWrites::start(ClientContext& client, const command::CommandSpec& spec, Args args,
                          uint64_t handled_bytes) {
  const command::Blocking& blocking = *std::get<command::Write>(spec.handler).blocking;
  const auto timeout = parse_timeout_of(blocking, args, client.reply());
  if (!timeout) return;
  const std::string refusal = keys_refusal(args.size(), loop_);
  if (!refusal.empty()) return client.reply().error(refusal);

  Session& session = client.session();
  in_use_ticks_ = kBlockingInUseTicks;
  WaitingLines::Demand demand = demand_of(spec, args);
  for (const std::string& key : demand.keys) serve_if_ready(key);
  const uint64_t number = lines_.join(std::move(demand), loop_.node.clock.wall_us());
  Taker& taker = takers_[number] = {.request = {session.reference(), session.requests.end()},
                                    .protocol = session.protocol,
                                    .spec = &spec,
                                    .words = {args.begin(), args.end()}};
  taker.args = views_of(taker.words);
  // First, so that whatever is not in the view yet comes as a change.
  for (const std::string& key : lines_.demand(number).keys) keys_.add_taker(key);
  if (is_move(taker)) loop_.node.awaited_moves.add(args[1]);
  try_newcomer(session, number, taker, handled_bytes);

  Scheduler::Terms terms{.timeout = *timeout};
  const bool polls = blocking.polls_for != nullptr && !blocking.polls_for(args).empty();
  if (polls) terms.period = kBlockedPollPeriod;
  client.block(std::make_shared<Ticket>(*this, number), std::move(terms));
}

// The other loops do not hear of a client that gets an offer at once.
void BlockedWrites::try_newcomer(const Session& session, uint64_t number, Taker& taker,
                                 uint64_t handled_bytes) {
  const Finding found = look_at_keys(number, taker);
  taker.since = found.newest;
  const bool must_run = found.unclear || blocking(taker).needs_keys;
  if (found.offer && !must_run) {
    const std::string& key = lines_.demand(number).keys[found.key];
    if (lines_.is_next(number)) {
      lines_.begin_try(*found.offer, key);
      return send(number, taker, taker.args, handled_bytes);
    }
    // Its earlier keys have nothing, so its try needs no other key.
    const Offer offer{number, found.offer->claim};
    if (found.skips) short_.insert(key);
    if (found.skips || !try_key(key, offer, Basis::kStored)) exchange_.announce(number);
    return;
  }
  if (!found.offer) exchange_.announce(number);
  // This node may lack something that was acknowledged before.
  if (must_run ||
      (lines_.is_alone(number) && !may_read(session, loop_.node.state, loop_.node.clock))) {
    lines_.begin_probe(number);
    send(number, taker, taker.args, handled_bytes);
  }
}

BlockedWrites::Finding BlockedWrites::look_at_keys(uint64_t number, const Taker& taker) {
  const std::vector<std::string>& names = lines_.demand(number).keys;
  Finding found;
  const bool whole = reader_.look([&](const command::DataView& view) {
    Keyspace keys(view, reader_.now(loop_.now()), 0);
    found = {.offer = {}, .newest = keys.newest_change()};
    for (size_t i = 0; i < names.size() && !found.offer && !found.unclear; ++i) {
      const uint64_t stored = blocking(taker).serves(keys, taker.args, names[i]);
      found.offer = lines_.offer_to_last(number, i, supply_of(names[i], taker, stored));
      found.key = i;
      found.unclear = stored == 0 && keys.find_header(names[i], Keyspace::Miss::kQuiet);
      found.skips |= stored > 0 && !found.offer;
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
    if (keys_.find_taken(key) != nullptr) fed_.push_back({std::string(key), elements > 0});
  }
}

// A write that may add nothing is followed only by the first of a line. If the second followed the
// next such write, it could get the first element.
void BlockedWrites::serve_fed() {
  // First, or guesses could keep a waiter from the elements that its other keys have.
  serve_ready();
  // Only the log shows which of several keys gets its elements first.
  const bool several =
      std::ranges::any_of(fed_, [this](const FedKey& fed) { return fed.key != fed_.front().key; });
  for (const auto& [key, counted] : fed_) {
    if (several || !counted) keys_.find_taken(key)->unsettled_batch = fed_batch_;
  }
  for (const auto& [key, counted] : fed_) {
    for (const uint64_t first : lines_.first_idle(key)) {
      const Taker& taker = takers_.at(first);
      const Offer guess{first, 0, true};
      if (counted) {
        serve(key, first, supply_of(key, taker, 0));
      } else if (!stopped_ && !lines_.offers(key, lines_.demand(first).queue, {0, 1}).empty() &&
                 may_try(key, guess)) {
        try_key(key, guess, Basis::kGuess);
      }
      // Together with the stored elements, there may be enough.
      if (!taker.in_flight) short_.insert(key);
    }
  }
  fed_.clear();
}

void BlockedWrites::send(uint64_t number, Taker& taker, Args args, uint64_t handled_bytes) {
  taker.in_flight = true;
  ++tries_;
  if (is_move(taker)) {
    taker.feeds_move = loop_.node.awaited_moves.may_have(args[2]);
    chains_.move_sent();
    // Whoever also waits at the destination is served by the key that had its elements before.
    if (AwaitedKeys::Key* const destination = keys_.find_taken(args[2])) {
      destination->unsettled_batch = writes_.next().batch;
    }
  }
  WriteTarget target{taker.request.session.slot, taker.request.session.session_id, false, false,
                     taker.spec};
  target.blocked = number;
  target.brief = command::is_brief(*taker.spec, args);
  taker.write = writes_.next();
  if (const Session* session = loop_.sessions.find(taker.request.session)) {
    writes_.sign(author_of_keys(loop_.node, *session));
    writes_.set_caller(caller_of(*session));
  }
  writes_.add(target, taker.protocol, args, handled_bytes);
}

// If the try has not left this node, its client need not wait for its outcome.
void BlockedWrites::withdraw(uint64_t number, const Taker& taker) {
  writes_.withdraw(taker.write, [this, number] {
    loop_.mailbox.post_call([this, number] {
      const auto found = takers_.find(number);
      if (found == takers_.end() || !found->second.in_flight) return;
      if (found->second.cancelled) scheduler_.finish_cancelled(found->second.request);
      found->second.withdrawn = true;
    });
  });
}

// False: it has to wait for the outcome of its try.
bool BlockedWrites::stop(uint64_t number) {
  const auto found = takers_.find(number);
  CHECK(found != takers_.end(), "request {} has outlived its place in line", number);
  Taker& taker = found->second;
  if (!taker.in_flight) {
    remove(found);
    return true;
  }
  if (!std::exchange(taker.cancelled, true) && !taker.withdrawn) withdraw(number, taker);
  return taker.withdrawn;
}

void BlockedWrites::stop() {
  stopped_ = true;
  for (const auto& [number, taker] : takers_) {
    if (taker.in_flight) withdraw(number, taker);
  }
}

std::set<uint64_t> BlockedWrites::trying_sessions() const {
  std::set<uint64_t> sessions;
  for (const auto& [number, taker] : takers_) {
    if (taker.in_flight && !taker.withdrawn) sessions.insert(taker.request.session.session_id);
  }
  return sessions;
}

void BlockedWrites::tried(uint64_t number, const WriteReply& reply) {
  const auto found = takers_.find(number);
  CHECK(found != takers_.end() && found->second.in_flight, "nobody waits for write {}", number);
  Taker& taker = found->second;
  taker.in_flight = false;
  --tries_;
  if (!reply.failed) stalled_ticks_ = 0;
  if (is_move(taker)) {
    // After an error, the element is still there for the next in line.
    if (taker.feeds_move || reply.bytes.starts_with('-')) loop_.node.awaited_moves.note_link();
    chains_.move_tried();
  }
  if (is_forbidden(reply.bytes)) {
    // The loop may not have seen the loss, if the user has got its rights back since.
    scheduler_.finish_cancelled(taker.request, Cancel::kPermissionsLost);
    return remove(found);
  }
  const bool in_vain = std::exchange(taker.withdrawn, false) || found_nothing(reply.bytes) ||
                       (taker.optimistic && failed_without_effect(reply));
  if (in_vain && !taker.cancelled) {
    lines_.end_try(number);
    return exchange_.announce(number);
  }
  if (in_vain) {
    scheduler_.finish_cancelled(taker.request);
  } else {
    if (reply.bytes.starts_with('-')) loop_.stats.note_error(reply.bytes);
    if (Session* session = reply.timed_out ? loop_.sessions.find(taker.request.session) : nullptr)
      session->note_timeout();
    scheduler_.finish(taker.request, std::string(reply.bytes));
  }
  remove(found);
}

void BlockedWrites::resume() {
  for (const std::string& key : std::exchange(crowded_, {})) keys_.set_ready(key);
}

void BlockedWrites::finish_turn() {
  // Set before the index is read, so that no move of the index is missed.
  const bool awaits = exchange_.is_behind() && !takers_.empty();
  if (awaits != awaits_applied_.load()) awaits_applied_.store(awaits);
  const uint64_t applied = loop_.node.state.applied_index.load();
  exchange_.catch_up(applied);
  pushes_.answered(writes_.answered().batch);
  for (const std::string& key : std::exchange(short_, {})) keys_.set_ready(key);
  serve_ready();
  const bool able = !stopped_ && stalled_ticks_ < WaiterExchange::kSilentTicksMax;
  for (std::string& note : exchange_.take_notes(applied, able)) {
    if (loop_.node.state.has_peers.load())
      loop_.loops.channel().broadcast({NoteKind::kWaiters, note});
    for (uint32_t other = 0; other < loop_.loops.size(); ++other) {
      if (other == loop_.number) continue;
      loop_.loops.post_to<BlockedWrites>(other,
                                         [note](BlockedWrites& each) { each.receive(note); });
    }
  }
  // After the notes, so that the next round of a chain knows who has left.
  chains_.finish_turn();
}

void BlockedWrites::tick() {
  stalled_ticks_ = tries_ > 0 || !crowded_.empty() ? stalled_ticks_ + 1 : 0;
  if (takers_.empty() && in_use_ticks_ > 0) --in_use_ticks_;
  exchange_.tick(loop_.node.state.applied_index.load());
}

void BlockedWrites::serve_ready() {
  for (const std::string& key : keys_.take_ready()) serve_if_ready(key);
}

void BlockedWrites::serve_if_ready(const std::string& key) {
  AwaitedKeys::Key* const awaited = keys_.find_taken(key);
  if (awaited == nullptr || !std::exchange(awaited->ready, false)) return;
  bool has_any = false;
  for (const uint64_t first : lines_.first_idle(key)) {
    const Taker& taker = takers_.at(first);
    const uint64_t stored = served_by(key, taker);
    has_any |= stored > 0;
    serve(key, first, supply_of(key, taker, stored));
  }
  if (!has_any) awaited->first_entry.reset();
}

// Serves the line in which the waiter `first` stands.
void BlockedWrites::serve(const std::string& key, uint64_t first, WaitingLines::Supply supply) {
  if (stopped_ || supply.expected == 0) return;
  for (const Offer offer : lines_.offers(key, lines_.demand(first).queue, supply)) {
    if (!may_try(key, offer)) return;
    if (!try_key(key, offer, offer.optimistic ? Basis::kPush : Basis::kStored)) return;
  }
}

WaitingLines::Supply BlockedWrites::supply_of(const std::string& key, const Taker& taker,
                                              uint64_t stored) {
  pushes_.answered(writes_.answered().batch);
  const uint64_t visible = loop_.node.state.visible_index.load();
  return {stored, pushes_.expected(key, taker.spec->group, stored, visible)};
}

uint64_t BlockedWrites::served_by(const std::string& key, const Taker& taker) {
  uint64_t count = 0;
  const bool whole = reader_.look([&](const command::DataView& view) {
    Keyspace keys(view, reader_.now(loop_.now()), 0);
    count = blocking(taker).serves(keys, taker.args, key);
  });
  return whole ? count : 1;
}

// False: there is no room for it now.
bool BlockedWrites::try_key(const std::string& key, Offer offer, Basis basis) {
  Taker& taker = takers_.at(offer.number);
  const std::vector<std::string> words = words_of_try(key, offer);
  const std::vector<std::string_view> args = views_of(words);
  const uint64_t handled = write_load(*taker.spec, args, reader_, loop_.now()).bytes();
  if (writes_.congested() || !writes_.has_room_for(handled)) {
    crowded_.push_back(key);
    return false;
  }
  taker.optimistic = basis != Basis::kStored;
  basis == Basis::kGuess ? lines_.begin_probe(offer.number) : lines_.begin_try(offer, key);
  send(offer.number, taker, args, handled);
  return true;
}

void BlockedWrites::remove(Takers::iterator taker) {
  const uint64_t number = taker->first;
  if (is_move(taker->second)) loop_.node.awaited_moves.remove(taker->second.args[1]);
  for (const std::string& key : lines_.demand(number).keys) keys_.remove_taker(key);
  exchange_.retract(number);
  lines_.remove({number, lines_.loop()});
  takers_.erase(taker);
}

}  // namespace kvorum::server

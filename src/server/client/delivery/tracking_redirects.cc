#include "server/client/delivery/tracking_redirects.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/bytes.h"
#include "base/logger.h"
#include "base/splitmix64.h"
#include "net/connection.h"
#include "resp/reply_writer.h"
#include "server/channel/channel.h"
#include "server/client/loops.h"
#include "server/session/output_limits.h"

namespace kvorum::server {

namespace {

// Silence is counted in beats, so a loop that was stalled itself does not blame the other side.
constexpr std::chrono::milliseconds kRelayBeatPeriod{500};
constexpr uint32_t kTrackerSilentBeatsMax = 4;
constexpr uint32_t kReceiverSilentBeatsMax = 7;
constexpr size_t kRelayRecordHeadBytesMax = 64;

}  // namespace

TrackingRedirects::TrackingRedirects(LoopContext& loop, OutputLimits& output, Write write)
    : loop_(loop),
      output_(output),
      write_(std::move(write)),
      random_(loop.node.identity.run + loop.number),
      timer_(loop.events, [this] { beat(); }) {}

std::optional<uint32_t> TrackingRedirects::slot_of(uint64_t id) const {
  const Session* session = loop_.sessions.find(id);
  if (session == nullptr || !session->port->serves_data()) return std::nullopt;
  return session->slot;
}

uint64_t TrackingRedirects::new_relay_id() {
  return splitmix64(random_);
}

void TrackingRedirects::accept_relay(uint64_t id, SessionReference receiver) {
  inbound_.try_emplace(id, Inbound{receiver});
  keep_beating();
}

void TrackingRedirects::open_relay(uint64_t id, SessionReference tracker, raft::NodeId node,
                                   SessionReference receiver) {
  outbound_.try_emplace(id, Outbound{tracker, node, receiver});
  if (tracker_of(tracker, receiver.session_id) != nullptr) relay_of_[tracker.session_id] = id;
  keep_beating();
}

// Null unless it still redirects to this receiver.
Session* TrackingRedirects::tracker_of(SessionReference tracker, uint64_t receiver_id) const {
  Session* session = loop_.sessions.find(tracker);
  if (session == nullptr || session->tracking == nullptr) return nullptr;
  return session->tracking->options.redirect == receiver_id ? session : nullptr;
}

void TrackingRedirects::deliver(Session& tracker, const std::string& keys) {
  const auto id = relay_of_.find(tracker.id);
  if (id == relay_of_.end()) return deliver_on_node(tracker, keys);
  Outbound& relay = outbound_.at(id->second);
  const uint64_t receiver_id = tracker.tracking->options.redirect;
  if (relay.receiver.session_id != receiver_id) return deliver_on_node(tracker, keys);
  if (relay.gone) return broke(relay.tracker, receiver_id);
  send(relay.node, {Kind::kKeys, id->second, relay.receiver, relay.sent++, keys});
}

void TrackingRedirects::deliver_on_node(Session& tracker, const std::string& keys) {
  const TrackingOptions& options = tracker.tracking->options;
  const SessionReference from = tracker.reference();
  const SessionReference to{options.redirect_slot, options.redirect};
  const uint32_t there = loop_.loops.number_of(to.session_id);
  if (there == loop_.number) {
    Session* receiver = loop_.sessions.find(to);
    return receiver != nullptr ? write_(*receiver, keys) : broke(from, to.session_id);
  }
  loop_.loops.post_to<TrackingRedirects>(there, [this, from, to, keys](TrackingRedirects& other) {
    if (Session* receiver = other.loop_.sessions.find(to)) return other.write_(*receiver, keys);
    loop_.mailbox.post_call([this, from, to] { broke(from, to.session_id); });
  });
}

// The receiver is gone. As in Redis, this is only reported when there is an invalidation to send,
// and then each time.
void TrackingRedirects::broke(SessionReference tracker, uint64_t receiver_id) {
  Session* session = tracker_of(tracker, receiver_id);
  if (session == nullptr) return;
  session->tracking->redirect_broken = true;
  if (session->protocol != resp::Protocol::kResp3 || session->closing) return;
  resp::ReplyWriter writer(session->connection->out(), session->protocol);
  writer.push(2);
  writer.bulk("tracking-redir-broken");
  writer.integer(static_cast<int64_t>(receiver_id));
  output_.check(*session);
}

// note = (kind:u8 relay:u64 slot:u32 receiver:u64 sent:varint keys:bytes)*
void TrackingRedirects::send(raft::NodeId to, const Record& record) {
  std::string& note = notes_[to];
  const size_t bytes = note.size() + kRelayRecordHeadBytesMax + record.keys.size();
  if (!note.empty() && bytes > kOrderedNoteBytesMax) {
    loop_.loops.channel().send(to, {NoteKind::kRedirects, std::exchange(note, {})});
  }
  ByteWriter writer(note);
  writer.u8(static_cast<uint8_t>(record.kind));
  writer.u64_le(record.relay);
  writer.u32_le(record.receiver.slot);
  writer.u64_le(record.receiver.session_id);
  writer.varint(record.sent);
  writer.string(record.keys);
}

void TrackingRedirects::finish_turn() {
  for (auto& [to, note] : notes_) {
    loop_.loops.channel().send(to, {NoteKind::kRedirects, std::move(note)});
  }
  notes_.clear();
}

void TrackingRedirects::receive(raft::NodeId from, std::string_view note) {
  for (ByteReader reader(note); !reader.done();) {
    const Record record{.kind = static_cast<Kind>(reader.u8()),
                        .relay = reader.u64_le(),
                        .receiver = {reader.u32_le(), reader.u64_le()},
                        .sent = reader.varint(),
                        .keys = reader.string()};
    if (!reader.ok() || record.kind > Kind::kMissed) return;
    if (record.kind >= Kind::kThere) {
      take_answer(record);
    } else if (loop_.loops.number_of(record.receiver.session_id) == loop_.number) {
      take(from, record);
    }
  }
}

void TrackingRedirects::take(raft::NodeId from, const Record& record) {
  const bool has_keys = record.kind == Kind::kKeys;
  Session* receiver = loop_.sessions.find(record.receiver);
  if (receiver == nullptr) {
    return send(from, {has_keys ? Kind::kMissed : Kind::kGone, record.relay, record.receiver});
  }
  accept_relay(record.relay, record.receiver);  // it may have been given up after a silence
  Inbound& relay = inbound_.at(record.relay);
  relay.silent_beats = 0;
  if (record.sent > relay.received) write_(*receiver, {});
  relay.received = std::max(relay.received, record.sent + (has_keys ? 1 : 0));
  if (has_keys) write_(*receiver, std::string(record.keys));
  if (record.kind == Kind::kBeat) send(from, {Kind::kThere, record.relay, record.receiver});
  if (record.kind == Kind::kEnd) inbound_.erase(record.relay);
}

void TrackingRedirects::take_answer(const Record& record) {
  const auto found = outbound_.find(record.relay);
  if (found == outbound_.end()) return;
  Outbound& relay = found->second;
  relay.silent_beats = 0;
  relay.gone |= record.kind != Kind::kThere;
  if (record.kind == Kind::kMissed) broke(relay.tracker, relay.receiver.session_id);
}

void TrackingRedirects::keep_beating() {
  if (!timer_.armed()) timer_.every(kRelayBeatPeriod);
}

void TrackingRedirects::beat() {
  for (auto relay = outbound_.begin(); relay != outbound_.end();) {
    relay = beat(relay->first, relay->second) ? std::next(relay) : outbound_.erase(relay);
  }
  std::erase_if(relay_of_, [this](const auto& entry) { return !outbound_.contains(entry.second); });
  for (auto next = inbound_.begin(); next != inbound_.end();) {
    const auto relay = next++;
    if (++relay->second.silent_beats <= kReceiverSilentBeatsMax) continue;
    if (Session* receiver = loop_.sessions.find(relay->second.receiver)) write_(*receiver, {});
    inbound_.erase(relay);
  }
  if (outbound_.empty() && inbound_.empty()) timer_.cancel();
}

// False: the relay has ended.
bool TrackingRedirects::beat(uint64_t id, Outbound& relay) {
  Session* tracker = tracker_of(relay.tracker, relay.receiver.session_id);
  const auto current = relay_of_.find(relay.tracker.session_id);
  if (tracker == nullptr || current == relay_of_.end() || current->second != id) {
    send(relay.node, {Kind::kEnd, id, relay.receiver, relay.sent});
    return false;
  }
  if (relay.gone) return true;
  if (++relay.silent_beats <= kTrackerSilentBeatsMax) {
    send(relay.node, {Kind::kBeat, id, relay.receiver, relay.sent});
    return true;
  }
  log_warning("client {} {} closed: it redirects invalidations to node {}, which does not answer",
              tracker->id, tracker->info.address, relay.node);
  tracker->close_now();
  // Nothing tracks its keys any more. The gap tells the receiver, if the link comes back in time.
  send(relay.node, {Kind::kEnd, id, relay.receiver, relay.sent + 1});
  return false;
}

}  // namespace kvorum::server

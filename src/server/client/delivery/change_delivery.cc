#include "server/client/delivery/change_delivery.h"

#include <algorithm>
#include <chrono>

#include "base/function_ref.h"
#include "base/logger.h"
#include "net/connection_set.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/loops.h"
#include "server/client/scheduler/scheduler.h"
#include "state/collection/packed.h"

namespace kvorum::server {

namespace {

// A watcher with more unsent than this is behind.
constexpr size_t kUnsentBytesMax = 1 << 20;
// The same for a watcher to which the history could not give everything.
constexpr size_t kUnsentWhileLiveMax = 16 << 20;
// The same while the loop's clients hold half of the memory that they may.
constexpr size_t kUnsentBytesMin = 4 << 10;

using PublishChange =
    FunctionRef<void(std::string_view family, std::string_view name, std::string_view message)>;

// `packed` is the value of events::kHashFields.
void publish_fields(NotifyFlags flags, std::string_view key, std::string_view packed,
                    const PublishChange& publish) {
  command::PackedReader fields(packed);
  const std::string_view event = fields.next();
  std::string list;
  for (command::PackedReader each = fields; !each.done();) {
    const std::string_view field = each.next();
    list += fmt::format("{}{}:{}", list.empty() ? "" : ",", field.size(), field);
  }
  if (flags.has(NotifyFlags::kSubkeyspace))
    publish("subkeyspace", key, fmt::format("{}|{}", event, list));
  if (flags.has(NotifyFlags::kSubkeyevent)) {
    publish("subkeyevent", event, fmt::format("{}:{}|{}", key.size(), key, list));
  }
  // A line break in the key would make this channel ambiguous.
  if (flags.has(NotifyFlags::kSubkeyspaceItem) && key.find('\n') == std::string_view::npos) {
    while (!fields.done())
      publish("subkeyspaceitem", fmt::format("{}\n{}", key, fields.next()), event);
  }
  if (flags.has(NotifyFlags::kSubkeyspaceEvent)) {
    publish("subkeyspaceevent", fmt::format("{}|{}", event, key), list);
  }
}

void end_with(Session& session, std::string_view error) {
  if (session.closing) return;
  resp::ReplyWriter(session.connection->out(), session.protocol).error(error);
  session.close_when_flushed();
}

}  // namespace

bool ChangeDelivery::is_short_of_memory() const {
  return loop_.events.connections().held_bytes() * loop_.loops.size() >
         pending_bytes_max_of(loop_.config()) / 2;
}

// A burst must not make a good reader fall behind if the history lacks values or events. An
// operator who has turned the history off has chosen that, unless a state would start over.
bool ChangeDelivery::must_stay_live(const Session& session) const {
  if (session.watcher.behind) return false;
  const Config::Watch::History& history = loop_.config().watch.history;
  if (loop_.node.state.has_cache.load()) return true;
  if (history.max_bytes == 0) return session.watcher.states > 0;
  return !history.secret_prefixes.empty() ||
         std::ranges::count(history.versioned_prefixes, "*") == 0;
}

size_t ChangeDelivery::unsent_bytes_max(bool stays_live) const {
  const OutputBufferLimit& limit = loop_.config().server.output_buffer_pubsub;
  size_t bytes_max = stays_live ? kUnsentWhileLiveMax : kUnsentBytesMax;
  if (limit.hard_bytes > 0) bytes_max = std::min<size_t>(bytes_max, limit.hard_bytes / 2);
  if (limit.soft_bytes > 0) {
    bytes_max = std::min<size_t>(bytes_max, limit.soft_bytes / (stays_live ? 1 : 2));
  }
  return bytes_max;
}

bool ChangeDelivery::has_room(Session& session) {
  net::Connection& connection = *session.connection;
  if (connection.output_bytes() == 0)
    session.watcher.events_unsent = session.watcher.state_unsent = 0;
  const size_t unsent =
      connection.output_bytes() - std::min(connection.output_bytes(), session.watcher.state_unsent);
  if (unsent < unsent_bytes_max(must_stay_live(session)) &&
      session.watcher.events_unsent < loop_.config().watch.watcher_buffer_size &&
      (unsent < kUnsentBytesMin || !is_short_of_memory())) {
    return true;
  }
  connection.want_drained();
  return false;
}

// Changes come first. So a reader that keeps up with them never needs the history for its state.
size_t ChangeDelivery::room_for_state(Session& session, size_t wanted) {
  if (session.closing) return 0;
  const size_t room = std::min({wanted, unsent_bytes_max(false) / 2 + 1,
                                is_short_of_memory() ? kUnsentBytesMin : kUnsentBytesMax});
  const size_t unsent = session.connection->output_bytes();
  if (unsent == 0) session.watcher.events_unsent = 0;
  if (unsent < room) return room - unsent;
  session.connection->want_drained();
  return 0;
}

void ChangeDelivery::state(Subscription& subscription, const command::HistoryEvent& part) {
  Session& session = *subscription.session;
  const bool is_too_long = part.kind->number == command::events::kSet.number && !part.value;
  if (is_too_long && !session.port->describes_keys) {
    return end_with(session,
                    "ERR a string of this watch takes more than half of server.max_pending_bytes: "
                    "raise that option, or watch other keys");
  }
  state_text_.replace(part);
  const net::Connection& connection = *session.connection;
  session.watcher.state_ends_at =
      connection.sent_bytes() + connection.output_bytes() + state_text_.payload().size();
  send_text(subscription, state_text_);
  session.watcher.state_unsent = connection.output_bytes();
  state_text_.release_long();
}

void ChangeDelivery::unreadable(Session& session) {
  end_with(session, why_view_is_lost(loop_.node.state));
}

void ChangeDelivery::send_text(Subscription& subscription, const EventText& text) {
  const bool pattern = subscription.kind == SubscriptionKind::kPattern;
  subscribers_.send(subscription, pattern ? text.channel() : subscription.name, text.payload());
  subscription.session->connection->count_held();
}

void ChangeDelivery::event(Subscription& subscription, const command::HistoryEvent& event) {
  ++subscription.session->watcher.events_unsent;
  ++loop_.stats.events_sent;
  Session& session = *subscription.session;
  if (session.closing) return;
  text_.set(event);
  if (text_.payload().size() >= net::CommonBytes::kBytesMin) return send_text(subscription, text_);
  if (frame_.id != event.id || frame_.has_value != event.value.has_value() ||
      frame_.kind != subscription.kind || frame_.protocol != session.protocol ||
      frame_.name != subscription.name) {
    frame_.id = event.id;
    frame_.has_value = event.value.has_value();
    frame_.kind = subscription.kind;
    frame_.protocol = session.protocol;
    frame_.name = subscription.name;
    frame_.bytes.clear();
    const bool pattern = subscription.kind == SubscriptionKind::kPattern;
    write_message(subscription, pattern ? text_.channel() : subscription.name, text_.payload(),
                  frame_.bytes);
  }
  std::string& out = session.connection->out();
  const size_t before = out.size();
  out.append(frame_.bytes);
  // has_room() keeps a watcher within its limits, so not every small event needs to be counted.
  if (before > 0 && before / kUnsentBytesMin == out.size() / kUnsentBytesMin) return;
  session.connection->count_held();
  output_.check(session);
}

void ChangeDelivery::mark(Subscription& subscription, WatchMark mark, EventId id) {
  if (mark == WatchMark::kLost) ++loop_.stats.watches_lost;
  const char* name = mark == WatchMark::kSync   ? "sync"
                     : mark == WatchMark::kLost ? "lost"
                                                : "reset";
  subscribers_.send(subscription, subscription.name, fmt::format("{} {}", name, id));
}

void ChangeDelivery::passed(const command::HistoryEvent& event) {
  tracking_.passed(event);
  scheduler_.changed(event);
  if (!loop_.node.state.loading.was_replayed(event.id.revision)) notice(event);
}

void ChangeDelivery::gap() {
  tracking_.lost();
  scheduler_.note_gap();
  if (loop_.now() < next_gap_warning_) return;
  next_gap_warning_ = loop_.now() + std::chrono::minutes(1);
  log_warning(
      "changes were compacted before this node could tell its clients: watches were told `lost`, "
      "keyspace notifications are missing; raise watch.history.max_bytes or watch.history.max_age, "
      "or for a cache watch.event_queue_size");
}

// Sends the keyspace notifications, also for a change.
void ChangeDelivery::notice(const command::HistoryEvent& event) {
  NotifyFlags flags = loop_.config().watch.notify_keyspace_events;
  if (event.kind->notify == command::NotifyClass::kNone ||
      !flags.has(notify_bit(event.kind->notify)))
    return;
  const command::QualifiedKey changed = command::split_key(event.key);
  auto publish = [&](std::string_view about, std::string_view name, std::string_view message) {
    const std::string channel = fmt::format("__{}@{}__:{}", about, changed.database, name);
    subscribers_.pubsub().publish_change(
        event.id, event.key, channel,
        [&](Subscription& subscription) { subscribers_.send(subscription, channel, message); });
  };
  if (event.kind == &command::events::kHashFields) {
    return publish_fields(flags, changed.key, *event.value, publish);
  }
  if (flags.has(NotifyFlags::kKeyspace)) {
    publish("keyspace", changed.key, event.kind->name);
  }
  if (flags.has(NotifyFlags::kKeyevent)) {
    publish("keyevent", event.kind->name, changed.key);
  }
}

void ChangeDelivery::notice_swaps(const command::Databases& databases) {
  if (moved_spaces_ == databases.moved_spaces()) return;
  moved_spaces_ = databases.moved_spaces();
  scheduler_.all_keys_changed();
}

void ChangeDelivery::mark_progress() {
  const auto interval = std::chrono::milliseconds(loop_.config().watch.progress_interval_ms);
  if (loop_.now() - progress_marked_at_ < interval) return;
  progress_marked_at_ = loop_.now();
  subscribers_.feed().mark_progress(up_to_date());
}

// Whether this node has what its leader has committed, as far as it has heard recently. A node that
// is cut off stops marking progress, so that its watchers look for another node.
bool ChangeDelivery::up_to_date() const {
  const replica::NodeState& state = loop_.node.state;
  const Config& config = loop_.config();
  const int64_t now = loop_.node.clock.monotonic().count();
  if (now < state.lease_until_ns.load()) return true;
  const int64_t known = state.up_to_date_ns.load(std::memory_order_relaxed);
  const Monotonic recently = std::chrono::milliseconds(
      std::max(config.watch.progress_interval_ms, config.raft.election_timeout_ms));
  return known != 0 && now - known <= recently.count();
}

// A watcher gets no more of the history or of a state until its connection has sent everything. If
// that makes no progress for a long time, the client is considered gone.
void ChangeDelivery::cut_stalled_watcher(Session& session) {
  const bool lacks_more = session.watcher.behind || !session.watcher.incomplete.empty();
  const uint64_t sent = session.connection->sent_bytes();
  if (!lacks_more || session.connection->output_bytes() == 0 || sent != session.watcher.sent_seen) {
    session.watcher.sent_seen = sent;
    session.watcher.unsent_since = loop_.now();
    return;
  }
  const auto limit = std::chrono::seconds(loop_.config().watch.stalled_reader_timeout_s);
  // This may be the first look at a new connection.
  const Monotonic since = std::max(session.watcher.unsent_since, session.info.connected_at);
  if (limit.count() == 0 || loop_.now() - since < limit) return;
  if (session.connection->closed()) return;
  log_warning(
      "watcher {} {} closed: it has read nothing for {} s "
      "(watch.stalled_reader_timeout_s)",
      session.id, session.info.address, limit.count());
  ++loop_.stats.watchers_dropped;
  session.close_now();
}

}  // namespace kvorum::server

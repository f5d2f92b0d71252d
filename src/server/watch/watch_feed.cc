#include "server/watch/watch_feed.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/watch/shown_event.h"
#include "server/watch/state_transfer.h"

namespace kvorum::server {

namespace {

// Limits the notices that wait while the feed is far behind. Beyond it, the oldest one is sent
// early.
constexpr size_t kNoticesMax = 100'000;
constexpr size_t kNoticeBytesMax = 16 << 20;

}  // namespace

void WatchFeed::start(storage::View& view) {
  if (started_) return;
  const storage::AppliedState& state = view.applied_state();
  started_ = true;
  behind_ = false;
  position_ = state.history.last;
  revision_ = state.revision;
}

void WatchFeed::stop() {
  started_ = false;
  notices_.clear();
  notice_bytes_ = 0;
  values_ = {};
}

void WatchFeed::listen(Subscription& subscription) {
  lagging_.remove(*subscription.session);
  sessions_.insert(subscription.session);
  if (subscription.kind == SubscriptionKind::kPattern) {
    interest_.add_glob(subscription.target);
  } else {
    interest_.add_key(subscription.target);
  }
  pubsub_.subscribe(subscription);
}

// The interest comes first, so every later change comes live, or leaves a gap that is noticed.
void WatchFeed::watch_from_now(Subscription& subscription, const FunctionRef<EventId()>& newest) {
  Session& session = *subscription.session;
  listen(subscription);
  subscription.after = newest();
  Watcher& watcher = session.watcher;
  watcher.add(subscription, false);
  // An earlier watch waits for an id that this node has not reached.
  if (subscription.after < watcher.position) watcher.go_back(subscription.after);
  if (subscription.state != nullptr) note_incomplete(subscription);
  queue(session);
}

void WatchFeed::watch(Subscription& subscription) {
  Session& session = *subscription.session;
  Watcher& watcher = session.watcher;
  listen(subscription);
  watcher.add(subscription, subscription.after > position_);
  if (watcher.all.size() == 1) {
    fall_behind(session, subscription.after);
  } else {
    if (!watcher.behind) fall_behind(session, std::max(position_, watcher.position));
    if (subscription.after < watcher.position) watcher.go_back(subscription.after);
  }
  queue(session);
}

void WatchFeed::unwatch(Subscription& subscription) {
  Session& session = *subscription.session;
  lagging_.remove(session);
  pubsub_.unsubscribe(subscription);
  if (subscription.kind == SubscriptionKind::kPattern) {
    interest_.remove_glob(subscription.target);
  } else {
    interest_.remove_key(subscription.target);
  }
  // The other watches may be waiting for their `sync`.
  if (session.watcher.incomplete.contains(&subscription)) queue_building(session);
  session.watcher.remove(subscription);
  if (!session.watcher.all.empty()) return on_room(session);
  sessions_.erase(&session);
  if (session.watcher.behind) --watchers_behind_;
  if (session.watcher.queued) std::erase(ready_, &session);
  if (session.watcher.in_future) std::erase(future_, &session);
  if (session.watcher.builds) std::erase(building_, &session);
  session.watcher = {};
}

void WatchFeed::fall_behind(Session& session, EventId position) {
  session.watcher.behind = true;
  session.watcher.position = position;
  ++watchers_behind_;
}

void WatchFeed::queue(Session& session) {
  lagging_.remove(session);
  if (session.watcher.in_future) {
    session.watcher.in_future = false;
    std::erase(future_, &session);
  }
  if (std::exchange(session.watcher.queued, true)) return;
  ready_.push_back(&session);
}

void WatchFeed::queue_future() {
  for (Session* session : std::exchange(future_, {})) {
    session->watcher.in_future = false;
    queue(*session);
  }
}

void WatchFeed::on_room(Session& session) {
  if (session.watcher.behind && !session.watcher.in_future) queue(session);
  if (!session.watcher.incomplete.empty()) queue_building(session);
}

void WatchFeed::live(const replica::LiveEvents& live) {
  if (!started_) return;
  if (live.after > revision_) behind_ = true;
  const bool news = !behind_ && live.through > revision_;
  for (const command::HistoryEvent& event : live.events) {
    if (event.is_notice()) {
      hold(event);
    } else if (news && event.id.revision > revision_) {
      pass(event);
    }
  }
  if (news) {
    revision_ = live.through;
    position_ = std::max(position_, live.last);
    finish_burst();
    queue_future();
  }
  if (!behind_) release_notices({revision_ + 1, 0});
}

void WatchFeed::hold(const command::HistoryEvent& notice) {
  notices_.emplace(notice.id, Notice{notice.kind, std::string(notice.key),
                                     std::string(notice.value.value_or(""))});
  notice_bytes_ += notice.key.size() + notice.value.value_or("").size();
  while (notices_.size() > kNoticesMax || notice_bytes_ > kNoticeBytesMax) release_first_notice();
}

void WatchFeed::release_notices(EventId through) {
  while (!notices_.empty() && notices_.begin()->first <= through) release_first_notice();
}

void WatchFeed::release_first_notice() {
  const auto first = notices_.extract(notices_.begin());
  const Notice& notice = first.mapped();
  notice_bytes_ -= notice.key.size() + notice.value.size();
  sink_.notice({.id = first.key(), .kind = notice.kind, .key = notice.key, .value = notice.value});
}

void WatchFeed::pass(const command::HistoryEvent& event) {
  release_notices(event.id);
  pubsub_.notify(event.key, [&](Subscription& subscription) { give(subscription, event); });
  sink_.passed(event);
  position_ = event.id;
}

void WatchFeed::give(Subscription& subscription, const command::HistoryEvent& event) {
  Session& session = *subscription.session;
  Watcher& watcher = session.watcher;
  if (watcher.behind || event.id <= watcher.position || event.id <= subscription.after) return;
  if (event.abridged) {
    fall_behind(session, std::max(position_, watcher.position));
    return queue(session);
  }
  if (!has_room_for(session, event.id)) {
    watcher.slow = true;
    return fall_behind(session, std::max(position_, watcher.position));
  }
  send(subscription, event);
}

// If one watch of a session got an event, its other watches get it too.
bool WatchFeed::has_room_for(Session& session, EventId id) {
  return session.watcher.last_event == id || sink_.has_room(session);
}

void WatchFeed::send(Subscription& subscription, const command::HistoryEvent& event) {
  Session& session = *subscription.session;
  const std::optional<command::HistoryEvent> shown = shown_event(session, event);
  if (!shown) return;
  session.watcher.last_event = event.id;
  if (!session.watcher.beginning.empty()) mark_start(session);
  if (StateTransfer* state = subscription.state.get()) {
    const bool was_complete = state->is_complete();
    const bool is_passed_on = state->follow(*shown);
    if (was_complete && !state->is_complete()) note_incomplete(subscription);
    if (!is_passed_on) return;
  }
  sink_.event(subscription, *shown);
  if (subscription.marked) touched_.push_back(&subscription);
}

// Everything up to the position was sent, except to watchers that fell behind meanwhile.
void WatchFeed::finish_burst() {
  for (Subscription* subscription : touched_) {
    Watcher& watcher = subscription->session->watcher;
    if (watcher.behind) {
      watcher.unmarked.insert(subscription);
    } else {
      mark(*subscription, position_);
    }
  }
  touched_.clear();
}

void WatchFeed::mark(Subscription& subscription, EventId position) {
  Watcher& watcher = subscription.session->watcher;
  if (watcher.incomplete.empty()) return send_mark(subscription, position);
  watcher.unmarked.insert(&subscription);
}

void WatchFeed::mark_unmarked(Session& session, EventId position) {
  if (!session.watcher.incomplete.empty()) return;
  for (Subscription* subscription : session.watcher.unmarked) send_mark(*subscription, position);
  session.watcher.unmarked.clear();
}

void WatchFeed::send_mark(Subscription& subscription, EventId position) {
  if (subscription.marked_through && position <= *subscription.marked_through) return;
  if (position < subscription.session->watcher.begin_of(subscription)) return;
  subscription.marked_through = position;
  sink_.mark(subscription, WatchMark::kSync, position);
}

// A watch that begins now gets a mark with its start before anything else.
void WatchFeed::mark_start(Session& session) {
  for (Subscription* subscription : session.watcher.beginning) {
    send_mark(*subscription, subscription->after);
  }
  session.watcher.beginning.clear();
}

void WatchFeed::mark_progress(bool again) {
  for (Session* session : sessions_) mark_progress(*session, again);
}

void WatchFeed::mark_progress(Session& session, bool again) {
  if (!started_ || behind_ || session.watcher.behind || !sink_.has_room(session)) return;
  mark_start(session);
  const EventId position = std::max(position_, session.watcher.position);
  for (Subscription* subscription : session.watcher.marked) {
    if (again) subscription->marked_through.reset();
    mark(*subscription, position);
  }
}

void WatchFeed::lose_foreign(const storage::AppliedState& state, Monotonic complete_at) {
  std::vector<Subscription*> foreign;
  const auto collect = [&](const Session* session) {
    for (const auto& [after, subscription] : session->watcher.ahead) {
      if (subscription->since < complete_at && is_beyond(after, state)) {
        foreign.push_back(subscription);
      }
    }
  };
  std::ranges::for_each(future_, collect);
  std::ranges::for_each(ready_, collect);
  for (Subscription* subscription : foreign) {
    sink_.mark(*subscription, WatchMark::kLost, subscription->after);
    unwatch(*subscription);
    subscription->after = state.history.last;
    subscription->marked_first = true;
    watch(*subscription);
  }
}

}  // namespace kvorum::server

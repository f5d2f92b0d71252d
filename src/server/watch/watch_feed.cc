#include "server/watch/watch_feed.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/watch/history_scan.h"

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

void WatchFeed::watch(Subscription& subscription) {
  Session& session = *subscription.session;
  Watcher& watcher = session.watcher;
  if (subscription.kind == SubscriptionKind::kPattern) {
    interest_.add_glob(subscription.target);
  } else {
    interest_.add_key(subscription.target);
  }
  pubsub_.subscribe(subscription);
  watcher.add(subscription, subscription.after > position_);
  if (watcher.watches == 1) {
    sessions_.insert(&session);
    fall_behind(session, subscription.after);
  } else {
    if (!watcher.behind) fall_behind(session, std::max(position_, watcher.position));
    if (subscription.after < watcher.position) watcher.go_back(subscription.after);
  }
  queue(session);
}

void WatchFeed::unwatch(Subscription& subscription) {
  Session& session = *subscription.session;
  pubsub_.unsubscribe(subscription);
  if (subscription.kind == SubscriptionKind::kPattern) {
    interest_.remove_glob(subscription.target);
  } else {
    interest_.remove_key(subscription.target);
  }
  session.watcher.remove(subscription);
  if (session.watcher.watches > 0) return;
  sessions_.erase(&session);
  if (session.watcher.behind) --watchers_behind_;
  if (session.watcher.queued) std::erase(ready_, &session);
  if (session.watcher.early) std::erase(early_, &session);
  session.watcher = {};
}

void WatchFeed::fall_behind(Session& session, EventId position) {
  session.watcher.behind = true;
  session.watcher.position = position;
  ++watchers_behind_;
}

void WatchFeed::queue(Session& session) {
  if (session.watcher.early) {
    session.watcher.early = false;
    std::erase(early_, &session);
  }
  if (std::exchange(session.watcher.queued, true)) return;
  ready_.push_back(&session);
}

void WatchFeed::queue_early() {
  for (Session* session : std::exchange(early_, {})) {
    session->watcher.early = false;
    queue(*session);
  }
}

void WatchFeed::on_room(Session& session) {
  if (session.watcher.behind && !session.watcher.early) queue(session);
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
    queue_early();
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
  if (watcher.behind || event.id <= watcher.position) return;
  // If one watch of a session got an event, its other watches get it too.
  if (watcher.last_event != event.id && !sink_.has_room(session)) {
    watcher.slow = true;
    return fall_behind(session, std::max(position_, watcher.position));
  }
  send(subscription, event);
}

void WatchFeed::send(Subscription& subscription, const command::HistoryEvent& event) {
  subscription.session->watcher.last_event = event.id;
  sink_.event(subscription, event);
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
  if (subscription.marked_through && position <= *subscription.marked_through) return;
  if (position < subscription.session->watcher.begin_of(subscription)) return;
  subscription.marked_through = position;
  sink_.mark(subscription, WatchMark::kSync, position);
}

// A watch that begins now gets a mark with its start before anything else.
void WatchFeed::mark_start(Session& session) {
  for (Subscription* subscription : session.watcher.beginning) {
    mark(*subscription, subscription->after);
  }
  session.watcher.beginning.clear();
}

void WatchFeed::mark_progress(bool again) {
  for (Session* session : sessions_) mark_progress(*session, again);
}

void WatchFeed::mark_progress(Session& session, bool again) {
  if (!started_ || behind_ || session.watcher.behind || !sink_.has_room(session)) return;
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
  std::ranges::for_each(early_, collect);
  std::ranges::for_each(ready_, collect);
  for (Subscription* subscription : foreign) {
    sink_.mark(*subscription, WatchMark::kLost, subscription->after);
    unwatch(*subscription);
    subscription->after = state.history.last;
    subscription->marked_first = true;
    watch(*subscription);
  }
}

void WatchFeed::catch_up(storage::View& view, const storage::Reader& reader, size_t budget) {
  const storage::AppliedState& state = view.applied_state();
  Past past{view, reader, state.revision, state.history.floor, state.history.last, budget};
  if (behind_) feed_from_history(past);
  for (size_t turns = ready_.size(); turns > 0 && past.budget > 0; --turns) {
    Session& session = *ready_.front();
    ready_.pop_front();
    session.watcher.queued = false;
    replay(session, past);
  }
  if (!behind_ && watchers_behind_ == 0) values_ = {};
}

// Passes the events after `position` to `visit` until it returns false. `position` must not be
// before the floor.
WatchFeed::Stop WatchFeed::read(Past& past, EventId position,
                                const HistoryScan::NeedsValue& needs_value, const Visit& visit) {
  bool full = false;
  HistoryScan scan = HistoryScan::forward(position, past.end, std::nullopt);
  const auto take = [&](const command::HistoryEvent& event) {
    full = !visit(event);
    return !full;
  };
  const HistoryScan::Stop stop =
      scan.advance(past.view, past.reader, past.budget, take, needs_value, &values_);
  if (full) return Stop::kFull;
  return stop == HistoryScan::Stop::kEnd ? Stop::kEnd : Stop::kBudget;
}

void WatchFeed::feed_from_history(Past& past) {
  if (position_ < past.floor) lose(past.floor);
  bool whole = true;  // the position is at the end of a revision
  const auto heard = [this](std::string_view key) { return interest_.has_value_of(key); };
  const Stop stop = read(past, position_, heard, [&](const command::HistoryEvent& event) {
    pass(event);
    whole = event.ends_revision;
    return true;
  });
  if (stop == Stop::kEnd) {
    position_ = std::max(position_, past.end);
    revision_ = past.revision;
    behind_ = false;
    queue_early();
    release_notices({revision_ + 1, 0});
  }
  if (whole) finish_burst();
  touched_.clear();
}

// Watchers that kept up with the feed have missed the changes between the position and the floor.
void WatchFeed::lose(EventId floor) {
  for (Session* session : sessions_) {
    Watcher& watcher = session->watcher;
    if (watcher.behind) continue;
    watcher.position = std::max(position_, watcher.position);
    if (watcher.position < floor) lose(*session, floor);
  }
  position_ = floor;
  sink_.gap();
}

void WatchFeed::lose(Session& session, EventId floor) {
  Watcher& watcher = session.watcher;
  for (auto* subscriptions : {&session.channels, &session.patterns}) {
    for (auto& [name, subscription] : *subscriptions) {
      if (!subscription.watch) continue;
      const EventId seen = std::max(watcher.position, watcher.begin_of(subscription));
      if (seen < floor) sink_.mark(subscription, WatchMark::kLost, seen);
    }
  }
  watcher.unmarked = watcher.marked;
  watcher.position = floor;
}

void WatchFeed::replay(Session& session, Past& past) {
  Watcher& watcher = session.watcher;
  if (!sink_.has_room(session)) return;
  mark_start(session);
  if (watcher.position < past.floor) lose(session, past.floor);
  if (watcher.position < past.end) {
    const Stop stop = replay_rows(session, past);
    if (stop == Stop::kBudget) queue(session);
    if (stop != Stop::kEnd) return;
  }
  watcher.position = std::max(watcher.position, past.end);
  for (Subscription* subscription : watcher.unmarked) mark(*subscription, past.end);
  watcher.unmarked.clear();
  go_live(session, past.end);
}

WatchFeed::Stop WatchFeed::replay_rows(Session& session, Past& past) {
  Watcher& watcher = session.watcher;
  bool whole = true;
  const auto own = [&watcher](std::string_view key) {
    return notify(watcher.by_key, key, [](Subscription&) {}) > 0;
  };
  const Stop stop = read(past, watcher.position, own, [&](const command::HistoryEvent& event) {
    if (!give_own(session, event)) return false;
    watcher.position = event.id;
    whole = event.ends_revision;
    return true;
  });
  for (Subscription* subscription : touched_) {
    if (whole) mark(*subscription, watcher.position);
    watcher.unmarked.insert(subscription);
  }
  touched_.clear();
  return stop;
}

// False if there is no room for an event that the session wants.
bool WatchFeed::give_own(Session& session, const command::HistoryEvent& event) {
  bool full = false;
  notify(session.watcher.by_key, event.key, [&](Subscription& subscription) {
    if (full || event.id <= session.watcher.begin_of(subscription)) return;
    full = session.watcher.last_event != event.id && !sink_.has_room(session);
    if (!full) send(subscription, event);
  });
  return !full;
}

void WatchFeed::go_live(Session& session, EventId end) {
  Watcher& watcher = session.watcher;
  while (!watcher.ahead.empty() && watcher.ahead.begin()->first <= end) {
    Subscription& reached = *watcher.ahead.begin()->second;
    if (reached.marked) mark(reached, end);
    watcher.ahead.erase(watcher.ahead.begin());
  }
  if (!watcher.ahead.empty()) {
    watcher.early = true;
    early_.push_back(&session);
    return;
  }
  watcher.behind = false;
  watcher.seen.clear();
  --watchers_behind_;
  if (std::exchange(watcher.slow, false)) ++catch_ups_;
}

}  // namespace kvorum::server

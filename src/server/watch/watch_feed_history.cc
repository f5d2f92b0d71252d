// The part of WatchFeed that reads the history.

#include <algorithm>
#include <optional>
#include <utility>

#include "server/watch/history_scan.h"
#include "server/watch/watch_feed.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

// In one slice of the shared pass. Fewer would mean more system calls for the same messages.
constexpr size_t kSharedMessagesMax = 100'000;

}  // namespace

// Half of the budget goes to the watchers that lack least, each by itself. So they do not wait for
// the shared pass, which may begin a day earlier.
void WatchFeed::catch_up(storage::View& view, const storage::Reader& reader, size_t budget,
                         command::Present present) {
  const storage::AppliedState& state = view.applied_state();
  Past past{view, reader, state.revision, state.history.floor, state.history.last, budget, present};
  past.caches = command::Caches::read(view);
  lose_cached(past);
  if (behind_) feed_from_history(past);
  for (Session* session : std::exchange(ready_, {})) {
    session->watcher.queued = false;
    if (needs_history(*session, past)) lagging_.add(*session);
  }
  const bool shares = lagging_.size() > std::min<size_t>(lagging_.waiting(), 1);
  const size_t shared_budget = shares ? past.budget - past.budget / 2 : 0;
  past.budget -= shared_budget;
  for (size_t turns = lagging_.waiting(); turns > 0 && past.budget > 0; --turns) {
    replay(lagging_.take_newest(), past);
  }
  past.budget += shared_budget;
  if (shared_budget > 0 && lagging_.size() > 0) share_pass(past);
  if (!behind_ && watchers_behind_ == 0) values_ = {};
}

// Passes the events after `position` to `visit` until it returns false. `position` must not be
// before the floor. If the budget ends the slice, `position` moves on to where the next one must
// begin, because the scan may have passed over events of caches.
WatchFeed::Stop WatchFeed::read(Past& past, EventId& position,
                                const HistoryScan::NeedsValue& needs_value, const Visit& visit) {
  bool full = false;
  HistoryScan scan = HistoryScan::forward(position, past.end, std::nullopt);
  scan.set_present(past.present);
  const auto take = [&](const command::HistoryEvent& event) {
    full = !visit(event);
    return !full;
  };
  const HistoryScan::Stop stop =
      scan.advance(past.view, past.reader, past.budget, take, needs_value, &values_);
  if (full) return Stop::kFull;
  if (stop == HistoryScan::Stop::kEnd) return Stop::kEnd;
  position = scan.position();
  return Stop::kBudget;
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
    queue_future();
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
  mark_start(session);
  for (Subscription* watch : watcher.all) lose(*watch, watcher.position, floor);
  watcher.unmarked = watcher.marked;
  watcher.position = floor;
}

// The watch's session has got everything up to `position`.
void WatchFeed::lose(Subscription& watch, EventId position, EventId floor) {
  Watcher& watcher = watch.session->watcher;
  const EventId seen = std::max({position, watcher.begin_of(watch), watch.lost_through});
  if (seen >= floor) return;
  mark_start(*watch.session);
  watch.state != nullptr ? start_over(watch) : sink_.mark(watch, WatchMark::kLost, seen);
  watch.lost_through = floor;
  if (watch.marked) watcher.unmarked.insert(&watch);
}

// The history passes over the changes of caches. This tells those whose position it is about to
// move. needs_history() tells a watcher that begins to read it.
void WatchFeed::lose_cached(const Past& past) {
  const EventId floor = past.caches.highest_floor();
  if (floor == EventId{} || (!behind_ && lagging_.size() == 0)) return;
  for (Session* session : sessions_) {
    const Watcher& watcher = session->watcher;
    if (lagging_.has(*session)) lose_cached(*session, watcher.position, past);
    if (behind_ && !watcher.behind)
      lose_cached(*session, std::max(position_, watcher.position), past);
  }
  if (behind_ && std::max(position_, cache_gap_through_) < floor) {
    cache_gap_through_ = floor;
    sink_.gap();
  }
}

void WatchFeed::lose_cached(Session& session, EventId position, const Past& past) {
  if (position >= past.caches.highest_floor()) return;
  for (Subscription* watch : session.watcher.all) {
    lose(*watch, position, past.caches.floor_of(command::split_key(watch->target).database));
  }
}

// Does all that needs no rows. False also if it has to wait for on_room().
bool WatchFeed::needs_history(Session& session, const Past& past) {
  Watcher& watcher = session.watcher;
  if (watcher.behind && !sink_.has_room(session)) return false;
  mark_start(session);
  if (!watcher.behind) return false;
  lose_cached(session, watcher.position, past);
  if (watcher.position < past.floor) lose(session, past.floor);
  if (watcher.position < past.end) return true;
  go_live(session, past.end);
  return false;
}

void WatchFeed::replay(Session& session, Past& past) {
  if (!needs_history(session, past)) return;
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
  if (stop == Stop::kBudget) lagging_.add(session);
  if (stop == Stop::kEnd) go_live(session, past.end);
}

// False if there is no room for an event that the session wants.
bool WatchFeed::give_own(Session& session, const command::HistoryEvent& event) {
  bool full = false;
  notify(session.watcher.by_key, event.key, [&](Subscription& subscription) {
    if (full || event.id <= session.watcher.begin_of(subscription)) return;
    full = !has_room_for(session, event.id);
    if (!full) send(subscription, event);
  });
  return !full;
}

void WatchFeed::share_pass(Past& past) {
  EventId position = lagging_.continue_pass();
  if (position < past.floor) {
    lagging_.admit(past.floor);
    for (Session* session : lagging_.end_pass()) queue(*session);
    return;
  }
  bool whole = true;
  size_t messages = 0;
  std::vector<Session*> full;
  const auto heard = [this](std::string_view key) { return interest_.has_value_of(key); };
  const Stop stop = read(past, position, heard, [&](const command::HistoryEvent& event) {
    if (messages >= kSharedMessagesMax) return false;
    lagging_.admit(event.id);
    messages += lagging_.notify(event.key, [&](Subscription& watch) {
      if (event.id <= watch.session->watcher.begin_of(watch)) return;
      has_room_for(*watch.session, event.id) ? send(watch, event) : full.push_back(watch.session);
    });
    for (; !full.empty(); full.pop_back()) lagging_.remove(*full.back());
    lagging_.passed(position = event.id);
    whole = event.ends_revision;
    return true;
  });
  for (Subscription* subscription : touched_) {
    if (whole && lagging_.is_member(*subscription->session)) mark(*subscription, position);
    subscription->session->watcher.unmarked.insert(subscription);
  }
  touched_.clear();
  if (stop == Stop::kBudget) {
    lagging_.admit(position);
    lagging_.passed(position);
  }
  if (stop != Stop::kEnd) return;
  for (Session* session : lagging_.end_pass()) go_live(*session, past.end);
}

void WatchFeed::go_live(Session& session, EventId end) {
  Watcher& watcher = session.watcher;
  watcher.position = std::max(watcher.position, end);
  mark_unmarked(session, end);
  while (!watcher.ahead.empty() && watcher.ahead.begin()->first <= end) {
    Subscription& reached = *watcher.ahead.begin()->second;
    if (reached.marked) mark(reached, end);
    watcher.ahead.erase(watcher.ahead.begin());
  }
  if (!watcher.ahead.empty()) {
    watcher.in_future = true;
    future_.push_back(&session);
    return;
  }
  watcher.behind = false;
  watcher.seen.clear();
  --watchers_behind_;
  if (std::exchange(watcher.slow, false)) ++catch_ups_;
  if (!watcher.incomplete.empty()) queue_building(session);
}

}  // namespace kvorum::server

// The part of WatchFeed that sends the keys of watches `@state`.

#include <algorithm>
#include <utility>

#include "server/watch/state_transfer.h"
#include "server/watch/watch_feed.h"
#include "state/databases.h"

namespace kvorum::server {

namespace {

// A view that follows a lost one is only lost if the store is damaged, or is being replaced.
constexpr uint32_t kLostViewsMax = 8;
// What a slice costs even if it finds nothing.
constexpr size_t kSliceBytesMin = 512;

}  // namespace

struct WatchFeed::StateSource {
  command::Keyspace& keys;
  const storage::Reader& reader;
  uint64_t string_bytes_max = 0;
  size_t budget = 0;
};

void WatchFeed::note_incomplete(Subscription& subscription) {
  Watcher& watcher = subscription.session->watcher;
  watcher.incomplete.insert(&subscription);
  watcher.unmarked.insert(&subscription);
  queue_building(*subscription.session);
}

void WatchFeed::start_over(Subscription& subscription) {
  subscription.state->start_over();
  subscription.marked_through.reset();
  note_incomplete(subscription);
}

void WatchFeed::start_over(Session& session) {
  for (Subscription* watch : session.watcher.all) {
    if (watch->state != nullptr) start_over(*watch);
  }
}

void WatchFeed::queue_building(Session& session) {
  if (!std::exchange(session.watcher.builds, true)) building_.push_back(&session);
}

void WatchFeed::send_states(storage::View& view, const storage::Reader& reader,
                            uint64_t string_bytes_max, size_t budget) {
  const command::DataView data(view);
  command::Keyspace keys(data, 0, 0);
  StateSource source{keys, reader, string_bytes_max, budget};
  for (size_t turns = building_.size(); turns > 0 && source.budget > 0; --turns) {
    Session& session = *building_.front();
    building_.pop_front();
    session.watcher.builds = false;
    // go_live() queues it again.
    if (session.watcher.behind) continue;
    send_state(session, source);
    session.watcher.lost_views = reader.consistent() ? 0 : session.watcher.lost_views + 1;
    if (session.watcher.lost_views == kLostViewsMax) sink_.unreadable(session);
    if (!reader.consistent()) return;
  }
}

void WatchFeed::send_state(Session& session, StateSource& source) {
  Watcher& watcher = session.watcher;
  while (!watcher.incomplete.empty()) {
    Subscription& watch = **watcher.incomplete.begin();
    const bool is_too_old = position_ < std::max(watch.after, watcher.position);
    if (is_too_old || source.budget == 0 || !source.reader.consistent()) {
      return queue_building(session);
    }
    const size_t room = sink_.room_for_state(session, watch.state->slice_bytes());
    if (room == 0) return;
    if (watch.state->begins()) sink_.mark(watch, WatchMark::kReset, position_);
    size_t value_bytes = 0;
    const auto send_part = [&](const command::HistoryEvent& part) {
      value_bytes += part.value.value_or("").size();
      sink_.state(watch, part);
    };
    BuildingSlice slice{source.keys, source.reader, send_part, room};
    watch.state->advance(source.string_bytes_max, slice);
    const size_t used = std::max({room - slice.budget, value_bytes, kSliceBytesMin});
    source.budget -= std::min(source.budget, used);
    if (!watch.state->is_complete()) return queue_building(session);
    watcher.incomplete.erase(&watch);
  }
  mark_unmarked(session, std::max(position_, watcher.position));
}

}  // namespace kvorum::server

// Watcher: what a WatchFeed knows about a session's watches. The cost of an event, and of catching
// up, only depends on the watches that are concerned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/event_id.h"
#include "server/session/pattern_index.h"
#include "server/session/subscription.h"

namespace kvorum::server {

struct Watcher {
  struct ByName {
    bool operator()(const Subscription* left, const Subscription* right) const {
      return std::tie(left->kind, left->name) < std::tie(right->kind, right->name);
    }
  };
  using Watches = std::set<Subscription*, ByName>;

  bool behind = false;     // reads the history, and gets no live events
  bool queued = false;     // waits for its turn to continue reading
  bool in_future = false;  // its watches begin after the newest change
  bool builds = false;     // waits for its turn to get a slice of a state
  bool slow = false;       // is behind because its connection had no room
  EventId position;        // it has got all that it wants up to here
  EventId last_event;      // the newest event that it has got
  size_t states = 0;       // its number of watches `@state`
  // What the connection had not sent after the last slice of a state. Changes have room besides it.
  size_t state_unsent = 0;
  // Where the last part of a state ends among the connection's sent bytes. A state is sent at the
  // client's pace, so the output limits do not apply to it, however long a string is.
  uint64_t state_ends_at = 0;
  uint64_t events_unsent = 0;  // appended to the output since it was last empty
  // While it waits for room: what its connection had sent at its last progress, and when that was.
  uint64_t sent_seen = 0;
  Monotonic unsent_since{0};

  Watches all;
  PatternIndex by_key;  // the same
  // Watches `@state` that lack keys. While there is one, the session gets no `sync`.
  Watches incomplete;
  uint32_t lost_views = 0;  // in a row, while their keys were read
  Watches marked;           // those that get `sync` marks
  Watches beginning;  // marked watches that must get a mark with their start before any change
  Watches unmarked;   // marked watches that get a mark once the history and the states are read
  // Watches that begin after what the feed has seen, ordered by their start.
  std::set<std::pair<EventId, Subscription*>> ahead;
  // If the position went back for the n-th watch, this is the old position: all older watches have
  // seen everything up to it. The ids decrease as n increases.
  std::map<uint64_t, EventId> seen;
  uint64_t newest = 0;  // number of the newest watch

  // `watch` needs only changes after this id, even if the position is before it.
  EventId begin_of(const Subscription& watch) const;
  // Moves the position back to `id`, only for the newest watch.
  void go_back(EventId id);
  void add(Subscription& watch, bool is_ahead);
  void remove(Subscription& watch);
};

}  // namespace kvorum::server

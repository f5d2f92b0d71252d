// LaggingWatchers: the watchers that must read the history, and have room for it. They share one
// pass, which begins at the oldest position and takes in the others as it reaches theirs. So the
// history is read once for all of them. The position of a member is that of the pass, and is only
// stored in its Watcher when it leaves. Used by one thread.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/event_id.h"
#include "server/session/pattern_index.h"
#include "server/session/session.h"

namespace kvorum::server {

class LaggingWatchers {
 public:
  size_t size() const { return places_.size(); }
  // Those that the pass has not taken in.
  size_t waiting() const { return waiting_.size(); }

  bool has(const Session& session) const { return places_.contains(&session); }
  void add(Session& session);
  // Does nothing if it is not here. Call this before its watches or its position change.
  void remove(Session& session);
  // Removes the waiting watcher that lacks least. There must be one.
  Session& take_newest();

  // Begins a pass unless one has members, and returns its position. There must be a watcher.
  EventId continue_pass();
  // Takes in those that lack the change `id`, and nothing before it that the pass has left behind.
  void admit(EventId id);
  // For every watch of a member that may see the key. `deliver` must not add or remove watchers.
  size_t notify(std::string_view key, const PatternIndex::Visit& deliver) const;
  void passed(EventId id) { position_ = id; }
  bool is_member(const Session& session) const;
  // Removes all members, and returns them.
  std::vector<Session*> end_pass();

 private:
  using Waiting = std::multimap<EventId, Session*>;
  struct Place {
    bool is_member = false;
    Waiting::iterator waiting = {};
    std::list<Session*>::iterator member = {};
  };

  void index(Session& session, bool adds);

  std::unordered_map<const Session*, Place> places_;
  Waiting waiting_;
  std::list<Session*> members_;
  EventId position_;
  PatternIndex by_key_;          // the watches of the members
  std::vector<Session*> bulky_;  // members with so many watches that their own index is asked
};

}  // namespace kvorum::server

// WatchFeed: passes every change to the watches of one client loop, in order and only once. New
// changes come live from the applier. All others are read from the event history: the past that a
// watch asks for, abridged events, and what a slow connection or the loop has missed. So unread
// changes take no memory. Every watcher that keeps up has got everything up to the feed's position.
// Any other watcher is behind: it has its own position, and reads the history until it has caught
// up with the store. If the history no longer reaches back far enough, it gets a `lost` mark, or
// its state anew (state_transfer.h). Used by one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "replica/stage_messages.h"
#include "server/session/session.h"
#include "server/watch/history_scan.h"
#include "server/watch/lagging_watchers.h"
#include "server/watch/pubsub.h"
#include "state/cache/caches.h"
#include "state/event.h"
#include "state/history.h"
#include "storage/store/store.h"

namespace kvorum::server {

enum class WatchMark : uint8_t {
  kSync,  // it has got everything up to the id
  kLost,  // changes after the id were missed, and no longer exist; or the id is not of this cluster
  kReset,  // it must forget what it has; the state follows
};

class WatchSink {
 public:
  virtual ~WatchSink() = default;
  // Whether the watcher's connection can take another event.
  virtual bool has_room(Session& session) = 0;
  virtual void event(Subscription& subscription, const command::HistoryEvent& event) = 0;
  virtual void mark(Subscription& subscription, WatchMark mark, EventId id) = 0;
  // Called once for every change that the feed passes, after the watches of its key got it.
  virtual void passed(const command::HistoryEvent& event) = 0;
  // Called for every notice, in its place between the changes.
  virtual void notice(const command::HistoryEvent&) {}
  // The feed skipped changes that no longer exist.
  virtual void gap() = 0;

  // For watches `@state`. How many of the `wanted` bytes the connection can take now. After 0,
  // WatchFeed::on_room() must follow.
  virtual size_t room_for_state(Session&, size_t wanted) { return wanted; }
  // An event that builds a key. Its id is that of the key's last change.
  virtual void state(Subscription& subscription, const command::HistoryEvent& part) {
    event(subscription, part);
  }
  // Its keys cannot be read, however often that is tried.
  virtual void unreadable(Session&) {}
};

class WatchFeed {
 public:
  // Both must outlive the feed. Every watch is added to `interest` before it may read the store.
  WatchFeed(WatchSink& sink, command::KeyInterest& interest) : sink_(sink), interest_(interest) {}

  PubSub& pubsub() { return pubsub_; }
  const PubSub& pubsub() const { return pubsub_; }

  // Call this when somebody starts to listen. The feed begins after the changes in `view`.
  void start(storage::View& view);
  void stop();

  // Adds a watch for the changes after `subscription.after`. catch_up() gives it those that exist
  // already.
  void watch(Subscription& subscription);
  // Adds a watch that never needs the history to begin. `newest` returns the id of the newest
  // change, and must see to it that the feed has started.
  void watch_from_now(Subscription& subscription, const FunctionRef<EventId()>& newest);
  void unwatch(Subscription& subscription);

  void live(const replica::LiveEvents& events);
  // Call this if there may be changes for which live() is never called.
  void missed() { behind_ = started_; }

  // Whether catch_up() will pass changes on that have not come live.
  bool is_behind() const { return behind_; }
  // Whether catch_up() has anything to do now.
  bool lags() const { return behind_ || !ready_.empty() || lagging_.size() > 0; }
  // Call this when `session` has room for events again.
  void on_room(Session& session);
  // Gives the feed, and the watchers that are behind, the changes that they have missed. These are
  // read from the history in `view`: about `budget` bytes, or less if there are no more changes or
  // there is no room. `view` must belong to `reader`, and must not be older than any call of live()
  // so far.
  void catch_up(storage::View& view, const storage::Reader& reader, size_t budget,
                command::Present present = {});
  // Whether send_states() has anything to do.
  bool lacks_states() const { return !building_.empty(); }
  // Sends about `budget` bytes of the keys that watches `@state` lack. The newest change in `view`
  // must be the feed's position.
  void send_states(storage::View& view, const storage::Reader& reader, uint64_t string_bytes_max,
                   size_t budget);
  // The session may see other keys than before.
  void start_over(Session& session);
  // Tells marked watches how far they are. `again`: even if their position has not changed since
  // the last mark.
  void mark_progress(bool again);
  void mark_progress(Session& session, bool again);
  // `state` has all that the cluster had committed at `complete_at`. An older watch that begins
  // beyond it has an id of another history. It gets a `lost` mark, and continues after `state`.
  void lose_foreign(const storage::AppliedState& state, Monotonic complete_at);

  EventId position() const { return position_; }
  size_t watchers_behind() const { return watchers_behind_; }
  uint64_t catch_ups() const { return catch_ups_; }

 private:
  // What a view contains of the history.
  struct Past {
    storage::View& view;
    const storage::Reader& reader;  // the reader of the view
    uint64_t revision = 0;
    EventId floor;
    EventId end;
    size_t budget = 0;
    command::Present present = {};
    command::Caches caches = {};  // for their floors
  };
  enum class Stop : uint8_t { kEnd, kBudget, kFull };
  using Visit = std::function<bool(const command::HistoryEvent& event)>;

  void listen(Subscription& subscription);
  void pass(const command::HistoryEvent& event);
  void hold(const command::HistoryEvent& notice);
  void release_notices(EventId through);
  void release_first_notice();
  void give(Subscription& subscription, const command::HistoryEvent& event);
  bool has_room_for(Session& session, EventId id);
  void send(Subscription& subscription, const command::HistoryEvent& event);
  void finish_burst();
  void mark(Subscription& subscription, EventId position);
  void send_mark(Subscription& subscription, EventId position);
  void mark_start(Session& session);
  void mark_unmarked(Session& session, EventId position);
  void fall_behind(Session& session, EventId position);
  void queue(Session& session);
  void queue_future();

  // In watch_feed_history.cc.
  Stop read(Past& past, EventId& position,
            const std::function<bool(std::string_view key)>& needs_value, const Visit& visit);
  void feed_from_history(Past& past);
  bool needs_history(Session& session, const Past& past);
  void replay(Session& session, Past& past);
  void share_pass(Past& past);
  bool give_own(Session& session, const command::HistoryEvent& event);
  void go_live(Session& session, EventId end);
  void lose(EventId floor);
  void lose(Session& session, EventId floor);
  void lose(Subscription& watch, EventId position, EventId floor);
  void lose_cached(const Past& past);
  void lose_cached(Session& session, EventId position, const Past& past);

  // In watch_feed_states.cc.
  struct StateSource;
  void note_incomplete(Subscription& subscription);
  void start_over(Subscription& subscription);
  void queue_building(Session& session);
  void send_state(Session& session, StateSource& source);

  WatchSink& sink_;
  command::KeyInterest& interest_;
  PubSub pubsub_;
  bool started_ = false;
  // The feed's position, and the revision that is complete there.
  EventId position_;
  uint64_t revision_ = 0;
  EventId cache_gap_through_;  // the sink knows of the missed changes of caches up to this one
  bool behind_ = false;        // changes after the position must be read from the history
  // Notices that the feed has not reached yet, by the id of the change that they precede.
  struct Notice {
    const command::EventKind* kind = nullptr;
    std::string key;
    std::string value;
  };
  std::multimap<EventId, Notice> notices_;
  // Of their keys and values.
  size_t notice_bytes_ = 0;
  std::set<Session*> sessions_;  // with at least one watch
  // Sessions that have a new watch, or room again.
  std::deque<Session*> ready_;
  LaggingWatchers lagging_;
  // Sessions with an incomplete state, in the order of their turns. Not those without room.
  std::deque<Session*> building_;
  // Sessions that are behind because their watches begin after the newest change.
  std::vector<Session*> future_;
  size_t watchers_behind_ = 0;
  uint64_t catch_ups_ = 0;
  // Marked watches that got an event since the last mark.
  std::vector<Subscription*> touched_;
  HistoryScan::Values values_;  // empty while nobody is behind
};

}  // namespace kvorum::server

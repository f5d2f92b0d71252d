// StateViews: gives a loop's WatchFeed the views from which it sends states. Such a view must end
// exactly at the feed's position. Under load the newest view is always ahead, because its events
// are still on their way. So it is held until they have arrived. Used by the loop's thread only.
#pragma once

#include <memory>

#include "server/session/loop_context.h"
#include "server/watch/watch_feed.h"

namespace kvorum::server {

class StateViews {
 public:
  StateViews(LoopContext& loop, WatchFeed& feed) : loop_(loop), feed_(feed) {}
  ~StateViews() { release(); }
  StateViews(const StateViews&) = delete;
  StateViews& operator=(const StateViews&) = delete;

  // Call this whenever the feed has got live events.
  void feed_moved();
  // Call this at the end of every turn. `view` is the newest, and belongs to `reader`.
  void finish_turn(storage::View& view, const storage::Reader& reader);
  void release();

 private:
  void send(storage::View& view, const storage::Reader& reader);

  LoopContext& loop_;
  WatchFeed& feed_;
  std::unique_ptr<storage::Reader> reader_;  // made at its first use
  storage::View* held_ = nullptr;
};

}  // namespace kvorum::server

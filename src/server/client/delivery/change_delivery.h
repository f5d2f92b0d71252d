// ChangeDelivery: passes what a client loop's WatchFeed delivers on to its receivers: the clients
// that watch keys or subscribe to keyspace notifications, client tracking, and blocked commands.
// A watcher that reads too slowly receives nothing more until it has room. Used by the loop's
// thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/clock.h"
#include "server/client/delivery/subscribers.h"
#include "server/session/loop_context.h"
#include "server/session/output_limits.h"
#include "server/watch/event_text.h"
#include "server/watch/watch_feed.h"
#include "state/database.h"
#include "state/databases.h"

namespace kvorum::server {

class ClientTracking;
class Scheduler;

class ChangeDelivery final : public WatchSink {
 public:
  // Only keeps the references, so the other parts may be constructed later.
  ChangeDelivery(LoopContext& loop, OutputLimits& output, Subscribers& subscribers,
                 ClientTracking& tracking, Scheduler& scheduler)
      : loop_(loop),
        output_(output),
        subscribers_(subscribers),
        tracking_(tracking),
        scheduler_(scheduler) {}

  // Tells marked watches regularly how far they are. Call it every now and then.
  void mark_progress();
  // SWAPDB gives keys other values, but is no change of any key. Call this regularly while clients
  // wait for keys.
  void notice_swaps(const command::Databases& databases);
  // Closes the connection of a watcher that has read nothing for too long.
  void cut_stalled_watcher(Session& session);

  bool has_room(Session& session) override;
  void event(Subscription& subscription, const command::HistoryEvent& event) override;
  void mark(Subscription& subscription, WatchMark mark, EventId id) override;
  void passed(const command::HistoryEvent& event) override;
  void notice(const command::HistoryEvent& event) override;
  void gap() override;
  size_t room_for_state(Session& session, size_t wanted) override;
  void state(Subscription& subscription, const command::HistoryEvent& part) override;
  void unreadable(Session& session) override;

 private:
  bool must_stay_live(const Session& session) const;
  size_t unsent_bytes_max(bool stays_live) const;
  bool is_short_of_memory() const;
  void send_text(Subscription& subscription, const EventText& text);
  bool up_to_date() const;

  LoopContext& loop_;
  OutputLimits& output_;
  Subscribers& subscribers_;
  ClientTracking& tracking_;
  Scheduler& scheduler_;
  Monotonic progress_marked_at_{0};
  Monotonic next_gap_warning_{0};
  std::optional<command::Databases::ByNumber<uint32_t>>
      moved_spaces_;  // as notice_swaps() last saw them
  EventText text_;    // of the event delivered last
  EventText state_text_;
  // The same event as its last receiver got it. Others that watch by the same name get a copy.
  struct Frame {
    EventId id;
    bool has_value = false;
    SubscriptionKind kind = SubscriptionKind::kChannel;
    resp::Protocol protocol = resp::Protocol::kResp2;
    std::string name;
    std::string bytes;
  } frame_;
};

}  // namespace kvorum::server

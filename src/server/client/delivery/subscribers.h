// Subscribers: who listens on one client loop, to messages and to changes of keys. Owns the loop's
// WatchFeed, and registers with the node so that the applier sends this loop the changes that
// somebody here needs: if listens() is false, nobody does. Used by the loop's thread only, except
// listens().
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "server/client/delivery/state_views.h"
#include "server/reads/local_reader.h"
#include "server/session/loop_context.h"
#include "server/session/output_limits.h"
#include "server/watch/pubsub.h"
#include "server/watch/watch_feed.h"

namespace kvorum::server {

// Parts of a client loop that need the changes of all keys while they have clients to serve.
enum class ChangeReader : uint8_t { kTracking, kStreams };

class Subscribers {
 public:
  // Called whenever a Pub/Sub subscription begins or ends.
  using Count = std::function<void(const Subscription&, bool added, const OutputBufferLimit&)>;
  // `sink` receives what the feed delivers.
  Subscribers(LoopContext& loop, LocalReader& reader, OutputLimits& output, WatchSink& sink,
              Count count)
      : loop_(loop),
        reader_(reader),
        output_(output),
        count_(std::move(count)),
        feed_(sink, loop.node.state.interest),
        state_views_(loop, feed_) {}

  uint32_t loop_number() const { return loop_.number; }
  PubSub& pubsub() { return feed_.pubsub(); }
  WatchFeed& feed() { return feed_; }

  // The subscription belongs to its session and must exist until unsubscribe().
  void subscribe(Subscription& subscription);
  void unsubscribe(Subscription& subscription);
  void unsubscribe_all(Session& session);

  // Sends to this loop's subscribers of the channel, except those that came later. Returns their
  // number.
  size_t publish(std::string_view channel, std::string_view message, bool shard,
                 Monotonic published_by = Monotonic::max());
  // Sends to the subscribers with PortPolicy::hears_announcements. publish() never reaches them.
  void announce(std::string_view channel, std::string_view message);
  void send(const Subscription& subscription, std::string_view channel, std::string_view message);

  // Runs a delivery behind the earlier ones. With `after_input`, the loop first looks at its
  // sockets again: a SUBSCRIBE may be there that arrived before another loop read the PUBLISH.
  using Delivery = std::function<void(Subscribers&)>;
  void run_in_order(const Delivery& delivery, bool after_input);
  // Call this at the end of every turn.
  void run_held();

  void need_changes(ChangeReader reader, bool needs);
  // The changes of one key.
  void need_key(std::string_view key, bool needs);
  // Call this after notify-keyspace-events has changed.
  void update_listening();
  // For any thread.
  bool listens() const { return listening_.load(); }

  void live(const replica::LiveEvents& events);
  // Reads a slice of the history for those that are behind, and of the keys for watches `@state`.
  // Once at the end of every turn.
  void catch_up();
  // Only the slice of the history. `view` is that of the loop's reader.
  void read_history(storage::View& view);

  // The sessions with any subscription.
  size_t count() const { return sessions_; }

 private:
  LoopContext& loop_;
  LocalReader& reader_;
  OutputLimits& output_;
  const Count count_;
  WatchFeed feed_;
  StateViews state_views_;
  PubSub announcements_;
  std::deque<std::pair<Delivery, Monotonic>> held_;  // with the turn in which each came
  std::array<bool, 2> needs_changes_{};              // by ChangeReader
  size_t sessions_ = 0;
  size_t awaited_keys_ = 0;
  bool listens_to_all_ = false;  // to the changes of all keys, not only of watched ones
  bool needs_all_values_ = false;
  std::atomic<bool> listening_{false};
};

// Appends a message in the form in which the subscription's client receives it.
void write_message(const Subscription& subscription, std::string_view channel,
                   std::string_view message, std::string& out);

}  // namespace kvorum::server

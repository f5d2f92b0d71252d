// Watch: a subscription to changes, and the events that the host program has not taken yet. If
// they are many, the link is paused, and the node later reads the rest from its history. If the
// link ends, the watch resumes on a new one. Watches: those of a node. Any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/follower.h"
#include "embedded/callbacks.h"
#include "embedded/link.h"

namespace kvorum::embedded {

struct WatchRequest {
  std::string pattern;
  std::string after;  // empty: from now on; or client::kFromState
  uint32_t database = 0;
  bool sync = false;
};

class Watch : public std::enable_shared_from_this<Watch> {
 public:
  Watch(WatchRequest request, std::shared_ptr<Callbacks> callbacks);

  // Waits until the node has accepted or refused the watch.
  Outcome wait_for_start();
  // The next event. After the last one, why the watch has ended. nullopt after the timeout.
  std::optional<Outcome> poll(int64_t timeout_ms);
  void each(std::function<void(Outcome)> callback);
  // The callback is not running afterwards, unless it is the caller.
  void cancel();

 private:
  friend class Watches;

  // Subscribes unless it is subscribed or has ended.
  void resume(Links& links);
  void confirmed(const Outcome& outcome);
  void received(const Outcome& outcome);
  void add_event(const client::Event& event);
  void end(const Outcome& why);
  void announce();
  void deliver();

  const std::shared_ptr<Callbacks> callbacks_;
  const WatchRequest request_;

  std::mutex mutex_;
  std::condition_variable changed_;
  client::Follower follower_;
  std::shared_ptr<Link> link_;
  std::deque<resp::Value> events_;
  size_t event_bytes_ = 0;
  bool started_ = false;
  bool in_state_ = false;  // the `sync` that ends a state is always delivered
  std::optional<Outcome> end_;
  std::atomic<bool> calls_back_{false};  // deliver() reads it without the lock
  bool delivery_posted_ = false;

  std::recursive_mutex delivering_;  // held while the callback runs
  std::shared_ptr<const std::function<void(Outcome)>> callback_;
};

class Watches {
 public:
  explicit Watches(Links& links) : links_(links) {}

  void add(const std::shared_ptr<Watch>& watch);
  // Call this regularly while the node is running.
  void resume();
  // Also ends those that are added later.
  void end(const Outcome& why);

 private:
  std::vector<std::shared_ptr<Watch>> living();

  Links& links_;
  std::mutex mutex_;
  std::vector<std::weak_ptr<Watch>> watches_;
  std::optional<Outcome> end_;
};

}  // namespace kvorum::embedded

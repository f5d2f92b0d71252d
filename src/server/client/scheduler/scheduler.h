// Scheduler: ends every wait of a client loop's requests. It has the only table of deadlines, the
// index of awaited keys, and the only way to cancel a request. It does no I/O. Used by the loop's
// thread only, except awaits().
//
// A session waits for at most one thing, because a request that waits is the last of its queue:
// - A *suspended* request has not begun. When it is woken, dispatch simply tries it again.
// - A *blocked* request has begun. Its Waiter says when it has a reply.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "resp/reply_writer.h"
#include "server/client/scheduler/awaited_keys.h"
#include "server/session/session.h"
#include "server/watch/pubsub.h"

namespace kvorum::server {

// Longer than any client waits, and short enough to be added to any point in time.
inline constexpr std::chrono::milliseconds kTimeoutMax = std::chrono::hours(24 * 365 * 10);
inline constexpr Monotonic kNoDeadline = Monotonic::max();

// Why a request stops waiting. A later reason replaces an earlier one of this list.
enum class Cancel : uint8_t {
  kTimeout,          // also CLIENT UNBLOCK
  kError,            // CLIENT UNBLOCK ERROR
  kPermissionsLost,  // an error too
  kClosing,          // its input or its user has ended. As in Redis, it gets no reply
  kGone,             // the session ends
};

// The command's side of a wait.
class Waiter {
 public:
  virtual ~Waiter() = default;
  // A key has changed, or a period has passed. Returns the reply if there is one now.
  virtual std::optional<std::string> retry() { return std::nullopt; }
  // A change matches one of its names (Scheduler::names). True: retry() should follow.
  virtual bool take(Subscription& /*name*/, const command::HistoryEvent& /*event*/) {
    return false;
  }
  // Changes were skipped. retry() follows.
  virtual void note_gap() {}
  // It is cancelled. False: it may still succeed, and will call finish() or finish_cancelled().
  virtual bool stop(Cancel /*why*/) { return true; }
  virtual void write_timeout(resp::ReplyWriter& reply) const { reply.null_array(); }
};

class Scheduler {
 public:
  class Host {
   public:
    virtual ~Host() = default;
    virtual Monotonic now() const = 0;
    // Has the session's input dispatched soon.
    virtual void resume(Session& session) = 0;
    // Delivers it after the caller has returned.
    virtual void post_reply(RequestId request, std::string reply) = 0;
    // See AwaitedKeys::Listen.
    virtual void listen(std::string_view key, bool awaited) = 0;
  };
  explicit Scheduler(Host& host);

  // Suspends the session's current command. It is woken at `deadline` at the latest.
  void suspend(Session& session, Awaited awaited, Monotonic deadline = kNoDeadline);
  // These do nothing for a request that awaits something else.
  void wake(Session& session, Awaited awaited);
  void wake_all(Awaited awaited, const std::function<void(Session&)>& each = {});
  // Call this before input is dispatched. False: the suspended request goes on waiting. Otherwise
  // it has left the queue, and is the next command of the input.
  bool take_suspended(Session& session) {
    return session.requests.awaited() == Awaited::kNothing || take_if_woken(session);
  }

  struct Terms {
    std::chrono::milliseconds timeout{0};  // 0: none
    std::chrono::milliseconds period{0};   // of Waiter::retry(); 0: none
    std::vector<std::string> keys = {};    // that it reads
  };
  // For the session's last request, which is kElsewhere and becomes kBlocked.
  void block(Session& session, std::shared_ptr<Waiter> waiter, Terms terms);
  // The same, but it stays kElsewhere: it will end anyway, so it cannot be cancelled.
  void supervise(Session& session, std::shared_ptr<Waiter> waiter, Terms terms);
  // These do nothing if the request has ended.
  void finish(RequestId request, std::string reply);
  void finish_cancelled(RequestId request);
  void finish_cancelled(RequestId request, Cancel why);  // a reason that cancel() may not have had
  // Call this when a request that holds up its session gets its reply.
  void note_reply(const Session& session) { release(session.slot); }

  // False if the session has no blocked request. kGone also forgets any other wait.
  bool cancel(Session& session, Cancel why);

  AwaitedKeys& keys() { return keys_; }
  // For blocked reads of the history, whose names may be patterns.
  PubSub& names() { return names_; }
  // Call this with each change from the loop's feed.
  void changed(const command::HistoryEvent& event);
  // The feed skipped changes.
  void note_gap();
  // Any key may have another value, although there was no change of it.
  void all_keys_changed() { keys_.all_changed(woken_); }
  // Call this at the end of every turn.
  void retry_woken();

  // Calls `then` once this node has applied `index`, or with false after `timeout`. The caller
  // must then call applied(), because the applier may have passed `index` before it saw this.
  void when_applied(uint64_t index, Monotonic timeout, std::function<void(bool reached)> then);
  void applied(uint64_t index);
  // Whether applied() has anything to do. Any thread.
  bool awaits(uint64_t index) const { return lowest_index_.load() <= index; }
  bool awaits_any_index() const { return awaits(UINT64_MAX - 1); }

  // Ends or retries what is due. Call this at next_deadline().
  void expire();
  Monotonic next_deadline() const {
    return timers_.empty() ? kNoDeadline : timers_.begin()->first.first;
  }

  size_t blocked() const { return blocked_; }
  size_t paused() const { return paused_; }

 private:
  // Tickets number the waits in the order in which they began, which breaks ties.
  struct Wait {
    Session* session = nullptr;  // null: the slot's session does not wait
    uint64_t ticket = 0;
    Monotonic deadline = kNoDeadline;
    Monotonic timer = kNoDeadline;  // its entry in `timers_`
    bool woken = false;
    std::shared_ptr<Waiter> waiter = {};  // null for a suspended request
    Terms terms = {};
    std::optional<Cancel> cancelled = {};
  };
  struct IndexWait {
    Monotonic deadline{0};
    std::function<void(bool)> then;
  };
  using IndexWaits = std::map<std::pair<uint64_t, uint64_t>, IndexWait>;  // by index and ticket
  // What a timer is for: the wait of a slot, or else an index.
  struct Timer {
    uint32_t slot = 0;
    std::optional<uint64_t> index = {};
  };

  Wait& begin(Session& session, Monotonic deadline);
  void set_timer(uint32_t slot);
  void release(uint32_t slot);
  bool take_if_woken(Session& session);
  Wait* find(RequestId request);
  void retry(uint32_t slot);
  void fire(uint32_t slot);
  void end_index_wait(IndexWaits::iterator wait, bool reached);
  static RequestId last_request(const Session& session);

  Host& host_;
  uint64_t last_ticket_ = 0;
  std::vector<Wait> waits_;                                  // by slot
  std::map<std::pair<Monotonic, uint64_t>, Timer> timers_;   // by time and ticket
  std::map<std::pair<Awaited, uint64_t>, uint32_t> groups_;  // the slots for wake_all()
  size_t blocked_ = 0;
  size_t paused_ = 0;
  AwaitedKeys keys_;
  PubSub names_;
  std::set<uint32_t> woken_;  // slots for retry_woken()
  IndexWaits index_waits_;
  std::atomic<uint64_t> lowest_index_{UINT64_MAX};
};

}  // namespace kvorum::server

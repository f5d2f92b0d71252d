// ConnectionDrain: a client loop's part in a planned stop. The loop begins no more commands. Each
// connection ends once the commands that had begun are answered and its client has received the
// replies. So a command that got no reply had no effect, unless the node's deadline ends this
// first. In Sentinel mode, the connections that took this node for a replica end in the same way
// when it becomes the leader: libraries only ask for the role again after they reconnect. So does a
// connection that is killed or loses its login. Used by the loop's thread, except for done().
#pragma once

#include <atomic>
#include <memory>
#include <set>

#include "net/timer.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class ConnectionDrain {
 public:
  ConnectionDrain(LoopContext& loop, Scheduler& scheduler, WriteBatcher& writes,
                  BlockedWrites& blocked_writes)
      : loop_(loop),
        scheduler_(scheduler),
        writes_(writes),
        blocked_writes_(blocked_writes),
        timer_(loop.events, [this] { look(); }) {}

  void begin();
  bool begun() const { return begun_; }
  // Whether no client is owed anything. Any thread.
  bool done() const { return done_.load(); }

  // The topology from which to tell `session` this node's role.
  std::shared_ptr<const Topology> show_role(Session& session);
  // Ends the session against its client's will. If it is owed replies, it stays for up to
  // server.request_timeout_ms. Lists of clients leave it out.
  void expel(Session& session);
  // The session's output has been sent.
  void drained(Session& session);
  // Call this regularly.
  void tick();

 private:
  void look();
  void notice_promotion();
  void close_dismissed();
  bool look_at_expelled(Session& session);
  bool end(Session& session);
  bool is_answered(const Session& session) const;
  bool is_served(const Session& session) const;

  LoopContext& loop_;
  Scheduler& scheduler_;
  WriteBatcher& writes_;
  BlockedWrites& blocked_writes_;
  net::Timer timer_;
  std::set<uint64_t> trying_;  // see BlockedWrites::trying_sessions()
  bool begun_ = false;
  bool shown_as_replica_ = false;
  bool dismissing_ = false;
  Monotonic promoted_at_{0};
  std::atomic<bool> done_{false};
};

}  // namespace kvorum::server

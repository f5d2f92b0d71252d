// LoopServices: what a local command may use of a client loop. A handler names the parts that it
// needs, and includes only their headers. Only number(), node() and post_task() are for any thread.
#pragma once

#include <functional>
#include <tuple>
#include <utility>

#include "server/session/loop_context.h"

namespace kvorum::server {

class BlockedWrites;
class ClientTracking;
class ClusterShare;
class LocalReader;
class MemoryShare;
class Migrations;
class Monitors;
class MoveChains;
class OutputLimits;
class Scheduler;
class StreamReads;
class Subscribers;
class TrackingRedirects;
class Transactions;
class Users;
class ConnectionDrain;
struct ClusterParts;

class LoopServices {
 public:
  using Task = std::function<void(LoopServices&)>;

  uint32_t number() const { return part<LoopContext>().number; }
  NodeServices& node() const { return part<LoopContext>().node; }
  Loops& all() const { return part<LoopContext>().loops; }
  template <class Part>
  Part& part() const {
    return *std::get<Part*>(parts_);
  }
  void post_task(Task task) {
    part<LoopContext>().mailbox.post_call([this, run = std::move(task)] { run(*this); });
  }
  // The counters, and what is counted only on request.
  virtual LoopStats collect_stats() = 0;
  // CONFIG RESETSTAT.
  virtual void reset_stats() = 0;
  // Returns a session to the state of a new connection (RESET).
  virtual void reset(Session& session) = 0;

 protected:
  ~LoopServices() = default;
  template <class... Parts>
  void offer(Parts&... parts) {
    ((std::get<Parts*>(parts_) = &parts), ...);
  }

 private:
  std::tuple<LoopContext*, SessionTable*, ClientTracking*, ClusterShare*, LocalReader*,
             MemoryShare*, Migrations*, Monitors*, OutputLimits*, Scheduler*, StreamReads*,
             Subscribers*, Transactions*, Users*, ConnectionDrain*, BlockedWrites*, MoveChains*,
             TrackingRedirects*, ClusterParts*, LoopServices*>
      parts_;
};

}  // namespace kvorum::server

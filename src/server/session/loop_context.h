// LoopContext: what all parts of one client loop share: the node, the current settings, the event
// loop, the sessions and the counters. Belongs to the loop's thread; other threads may use only
// `number`, `node`, `loops`, `mailbox` and what EventLoop permits.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/feature_level.h"
#include "config/runtime_settings.h"
#include "net/event_loop.h"
#include "server/command_limits.h"
#include "server/loop_stats.h"
#include "server/node_services.h"
#include "server/session/session_table.h"

namespace kvorum::server {

class Loops;
struct LongRead;

// How any thread reaches a client loop. What one thread posts arrives in order.
class LoopMailbox {
 public:
  virtual ~LoopMailbox() = default;
  virtual void post_call(std::function<void()> call) = 0;
  // For a request that is kBlocked or kElsewhere. Only its first reply counts.
  virtual void post_reply(RequestId request, std::string reply) = 0;
  virtual void post_read(std::unique_ptr<LongRead> read) = 0;
};

struct LoopContext {
  LoopContext(uint32_t loop_number, NodeServices& services, Loops& all, LoopMailbox& own,
              net::LoopDriver* driver)
      : number(loop_number),
        node(services),
        loops(all),
        mailbox(own),
        settings(services.settings),
        events(driver) {}

  Monotonic now() const { return events.now(); }
  // For server.request_timeout_ms: like now(), but it stands still while a large entry is being
  // replicated or executed (replica::LargeWork).
  Monotonic request_time() const { return now() - Monotonic(node.state.excused_ns.load()); }
  Monotonic request_timeout() const {
    return std::chrono::milliseconds(config().server.request_timeout_ms);
  }
  FeatureLevel feature_level() const {
    return node.state.feature_level.load(std::memory_order_relaxed);
  }
  // These two are valid until the next call.
  const Config& config() const { return settings.get(); }
  const CommandLimits& limits(FeatureLevel level) const {
    kept_limits.update(settings, level);
    return kept_limits;
  }

  const uint32_t number;
  NodeServices& node;
  Loops& loops;
  LoopMailbox& mailbox;
  mutable SettingsView settings;
  mutable CommandLimits kept_limits;
  net::EventLoop events;
  // Declared after `events`: the handlers are destroyed before the connections that call them.
  SessionTable sessions;
  LoopStats stats;
};

}  // namespace kvorum::server

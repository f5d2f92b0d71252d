// LoopContext: what all parts of one client loop share: the node, the current settings, the event
// loop, the sessions and the counters. Belongs to the loop's thread; other threads may use only
// `number`, `node` and what EventLoop permits.
#pragma once

#include <cstdint>

#include "base/clock.h"
#include "base/feature_level.h"
#include "config/runtime_settings.h"
#include "net/event_loop.h"
#include "server/command_limits.h"
#include "server/loop_stats.h"
#include "server/node_services.h"
#include "server/session/session_table.h"

namespace kvorum::server {

struct LoopContext {
  LoopContext(uint32_t loop_number, NodeServices& services, net::LoopDriver* driver = nullptr)
      : number(loop_number), node(services), settings(services.settings), events(driver) {}

  Monotonic now() const { return events.now(); }
  // For timeouts: like now(), but it stands still during large work (replica::LargeWork).
  Monotonic patient_now() const { return now() - Monotonic(node.state.excused_ns.load()); }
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
  mutable SettingsView settings;
  mutable CommandLimits kept_limits;
  net::EventLoop events;
  // Declared after `events`: the handlers are destroyed before the connections that call them.
  SessionTable sessions;
  LoopStats stats;
};

}  // namespace kvorum::server

// CacheClients: the hazard `eviction`. An operator makes one database a small cache, changes its
// policy and limit, turns it off, flushes it and swaps it. Clients use and watch it on all nodes.
#pragma once

#include <cstdint>
#include <deque>

#include "raft/types.h"
#include "state/event.h"
#include "tests/sim/cache/cache_watcher.h"
#include "tests/sim/cache/cached_keys.h"
#include "tests/sim/cache/connection.h"

namespace kvorum::sim {

struct SimulationReport;

class CacheClients {
 public:
  explicit CacheClients(Simulation& simulation);

  void start();
  // Ends the load.
  void finish() { finished_ = true; }
  // A node has applied these changes, of any database.
  void events(raft::NodeId node, const command::EventBatch& events);
  // Call this some seconds after finish().
  void check_final_state();
  void add_to(SimulationReport& report) const;

 private:
  enum class Policies : uint8_t { kAllKeys, kVolatile, kBoth };

  void schedule_use(CacheConnection& connection);
  void schedule_operator();
  void tick();
  void configure(bool evicts);
  void swap_in();

  Simulation& simulation_;
  World& world_;
  const Policies policies_;
  // Some operators leave the cache alone once it is configured.
  const bool operator_is_busy_;
  CachedKeys keys_;
  CacheChanges changes_;
  CacheConnection operator_;
  std::deque<CacheConnection> users_;
  std::deque<CacheWatcher> watchers_;
  uint64_t evictions_ = 0;
  bool is_on_ = false;  // as far as the operator knows
  bool finished_ = false;
};

}  // namespace kvorum::sim

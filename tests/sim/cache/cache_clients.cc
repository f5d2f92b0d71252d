#include "tests/sim/cache/cache_clients.h"

#include <string>
#include <vector>

#include "base/eviction_policy.h"
#include "state/database.h"
#include "tests/sim/cache/cache_state.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr size_t kCacheUsers = 4;
constexpr size_t kCacheWatchers = 3;
constexpr Time kCacheThinkingMax = 40 * kMillisecond;
constexpr Time kOperatorThinkingMax = 100 * kMillisecond;
constexpr Time kCacheInspectionPeriod = 30 * kMillisecond;
constexpr uint64_t kCacheBytesMin = 1500;
constexpr uint64_t kCacheBytesMax = 16'000;

}  // namespace

CacheClients::CacheClients(Simulation& simulation)
    : simulation_(simulation),
      world_(simulation.world()),
      policies_(static_cast<Policies>(world_.random(3))),
      operator_is_busy_(!world_.one_in(4)),
      keys_(world_),
      operator_(simulation, "cache operator", kSpareDatabase) {
  if (policies_ != Policies::kAllKeys) keys_.allow_oom();
  for (size_t i = 0; i < kCacheUsers; ++i) {
    users_.emplace_back(simulation, fmt::format("cache user {}", i), kCacheDatabase);
  }
  for (size_t i = 0; i < kCacheWatchers; ++i) watchers_.emplace_back(simulation, i, changes_);
}

void CacheClients::start() {
  for (CacheConnection& user : users_) schedule_use(user);
  schedule_operator();
  tick();
}

void CacheClients::schedule_use(CacheConnection& connection) {
  world_.after(world_.random(kCacheThinkingMax), [this, &connection] {
    if (finished_) return;
    schedule_use(connection);
    if (!connection.tick(false) || !connection.is_idle()) return;
    if (operator_is_busy_ && world_.one_in(400)) return connection.send({"FLUSHDB"});
    for (uint64_t left = 1 + world_.random(3); left > 0; --left) {
      world_.chance(50) ? keys_.write(connection) : keys_.read(connection);
    }
  });
}

void CacheClients::tick() {
  for (CacheWatcher& watcher : watchers_) watcher.tick(finished_);
  if (Node* node = simulation_.any_running_node(); node != nullptr && !finished_) {
    check_cache(world_, *node);
  }
  world_.after(kCacheInspectionPeriod, [this] { tick(); });
}

void CacheClients::schedule_operator() {
  world_.after(world_.random(kOperatorThinkingMax), [this] {
    if (finished_) return;
    schedule_operator();
    if (!operator_.tick(false) || !operator_.is_idle()) return;
    if (!is_on_ && world_.one_in(4)) return configure(true);
    if (!operator_is_busy_ || !world_.one_in(12)) return;
    world_.one_in(3) ? swap_in() : configure(!world_.one_in(3));
  });
}

// The cache has either a limit of its own, or the shared one, from which the others are exempt.
void CacheClients::configure(bool evicts) {
  auto policy = EvictionPolicy::kNone;
  while (evicts &&
         (policy == EvictionPolicy::kNone ||
          policies_ == (is_volatile(policy) ? Policies::kAllKeys : Policies::kVolatile))) {
    policy = static_cast<EvictionPolicy>(world_.random(kEvictionPolicyNames.size()));
  }
  const uint64_t bytes =
      evicts ? kCacheBytesMin + world_.random(kCacheBytesMax - kCacheBytesMin) : 0;
  const bool is_shared = world_.one_in(3);
  std::vector<std::string> entries;
  for (uint32_t database = 0; database < command::kLowDatabases; ++database) {
    if (is_shared == (database == kCacheDatabase)) continue;
    entries.push_back(is_shared ? fmt::format("{}:noeviction", database)
                                : fmt::format("{}:{}:{}", database, policy_name(policy), bytes));
  }
  operator_.send(
      {"CONFIG", "SET", "cache.databases", fmt::format("{}", fmt::join(entries, " ")),
       "maxmemory-policy", std::string(is_shared ? policy_name(policy) : "noeviction"), "maxmemory",
       std::to_string(is_shared ? bytes : 0)},
      [this, evicts](const resp::Value& reply) { is_on_ = evicts && !reply.is_error(); });
}

// The spare database is emptied in the same transaction, so no old value returns to the cache.
void CacheClients::swap_in() {
  operator_.send({"MULTI"}, [this](const resp::Value& reply) {
    if (reply.is_error()) return;
    operator_.send({"FLUSHDB"});
    for (uint64_t left = world_.random(20); left > 0; --left) {
      operator_.send({"SET", fmt::format("warm:{}", left), std::string(world_.random(200), 'w'),
                      "EX", "100000000"});
    }
    operator_.send({"SWAPDB", std::to_string(kCacheDatabase), std::to_string(kSpareDatabase)});
    operator_.send({"EXEC"});
  });
}

void CacheClients::events(raft::NodeId node, const command::EventBatch& events) {
  for (const command::HistoryEvent& event : events) {
    if (event.is_notice()) continue;
    const auto [database, key] = command::split_key(event.key);
    const bool is_eviction = event.kind->number == command::events::kEvicted.number;
    const bool must_stay = database != kCacheDatabase || (policies_ == Policies::kVolatile &&
                                                          CachedKeys::never_has_deadline(key));
    if (is_eviction && must_stay) {
      world_.violated("n{} has evicted {} from database {}", node, key, database);
    }
    if (database != kCacheDatabase || changes_.contains(event.id)) continue;
    changes_[event.id] = fmt::format("{} {}", event.kind->name, key);
    if (is_eviction) ++evictions_;
  }
}

// The other members have the same state as the leader.
void CacheClients::check_final_state() {
  operator_.check_all_answered();
  for (const CacheConnection& user : users_) user.check_all_answered();
  for (const CacheWatcher& watcher : watchers_) watcher.check_final_state();
  check_calm_cache(world_, *simulation_.leader());
}

void CacheClients::add_to(SimulationReport& report) const {
  report.evictions += evictions_;
  report.cache_hits += keys_.hits();
  for (const CacheWatcher& watcher : watchers_) {
    report.cache_changes_told += watcher.changes_told();
    report.cache_losses += watcher.losses();
  }
}

}  // namespace kvorum::sim

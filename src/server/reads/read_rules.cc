#include "server/reads/read_rules.h"

#include <fmt/format.h>

namespace kvorum::server {

// Followers reply to their clients as soon as they have executed what this leader committed. A read
// here must not miss these writes, so the leader must have applied them too.
bool lease_covers_view(const replica::NodeState& state, const Clock& clock) {
  if (clock.monotonic().count() >= state.lease_until_ns.load()) return false;
  return state.alone.load() || state.applied_index.load() >= state.commit_index.load();
}

bool knows_the_cluster(const replica::NodeState& state) {
  return !state.loading.active() && !state.loading.prepares() &&
         (state.up_to_date_ns.load() != 0 || state.lease_until_ns.load() != 0);
}

bool may_read(const Session& session, const replica::NodeState& state, const Clock& clock) {
  if (session.consistency == Consistency::kEventual) return true;
  if (session.input.command_end <= session.read_point.granted_to) return true;
  return session.consistency == Consistency::kLease && lease_covers_view(state, clock);
}

std::string staleness(const Session& session, const replica::NodeState& state, const Clock& clock) {
  if (session.consistency != Consistency::kEventual || !session.max_stale_ms) return {};
  return staleness(*session.max_stale_ms, state, clock);
}

std::string staleness(uint64_t max_stale_ms, const replica::NodeState& state, const Clock& clock) {
  if (lease_covers_view(state, clock)) return {};
  const int64_t up_to_date = state.up_to_date_ns.load(std::memory_order_relaxed);
  const auto limit = static_cast<int64_t>(max_stale_ms);
  if (up_to_date == 0) {
    return "STALE this node has not heard its leader yet; ask again, or another node";
  }
  const int64_t stale_ms = (clock.monotonic().count() - up_to_date) / 1'000'000;
  if (stale_ms <= limit) return {};
  return fmt::format(
      "STALE this node was last up to date {} ms ago, {} are allowed; ask again, or another node",
      stale_ms, limit);
}

}  // namespace kvorum::server

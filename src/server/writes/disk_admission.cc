#include "server/writes/disk_admission.h"

#include <algorithm>

#include "state/meter.h"

namespace kvorum::server {
namespace {

// A write that is refused later has taken room in the log, so a doubtful one must be short.
constexpr uint64_t kShortRequestBytesMax = 64 << 10;

}  // namespace

bool has_room_to_log(const replica::NodeState& state) {
  return !state.log_blocked.load() && state.disk_free_bytes.load() >= state.disk_floor_bytes.load();
}

bool disk_admits(const replica::NodeState& state, uint64_t bytes, bool denies_oom) {
  const bool is_short = bytes <= kShortRequestBytesMax;
  if (bytes > command::kPassingBytesMin) {
    const std::optional<command::SpaceBudget> budget = state.space.budget();
    if (budget && bytes > budget->room_with_spare()) return false;
  }
  if (!state.refuses_writes()) return true;
  // While the cluster has room, a node without any sends its clients elsewhere.
  if (denies_oom) return is_short && state.space.is_used_up() && has_room_to_log(state);
  return !state.log_blocked.load() && (is_short || bytes <= state.disk_free_bytes.load() / 8);
}

bool disk_admits(const replica::NodeState& state, command::Args args, bool denies_oom) {
  uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + 1;
  return disk_admits(state, bytes, denies_oom);
}

}  // namespace kvorum::server

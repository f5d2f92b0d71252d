#include "server/client/disk_admission.h"

namespace kvorum::server {

bool disk_admits(const replica::NodeState& state, const command::CommandSpec& spec) {
  if (!state.refuses_writes()) return true;
  if (state.log_blocked.load() || runs_script(spec)) return false;
  const uint32_t flags = spec.flags & (command::kFlagWrite | command::kFlagDenyOom);
  return flags == command::kFlagWrite || has_flag(spec, command::kFlagFreesSpace);
}

bool disk_admits(const replica::NodeState& state, const command::ScriptTrace& tried) {
  // After a removal, a script may add anything. This much is kept for plain removals.
  constexpr uint64_t kFreeBytesMin = 24 << 20;
  // The raft stage refuses the writes of a read-only node, with the right reason.
  if (!state.refuses_writes() || state.read_only.load()) return true;
  return tried.wants_to_write && !tried.wants_room && !state.log_blocked.load() &&
         state.disk_free_bytes.load() >= kFreeBytesMin;
}

}  // namespace kvorum::server

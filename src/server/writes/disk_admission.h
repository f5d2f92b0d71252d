// Which writes a node passes on while disks are low. This only refuses early, to keep room in the
// log: whether a write fits is decided by what it does (state/meter.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "command/spec.h"
#include "replica/node_state.h"

namespace kvorum::server {

// Whether the disk has more room than the log needs for removals.
bool has_room_to_log(const replica::NodeState& state);

// How many words a connection's writes under way may have while the disk is nearly full. Each may
// change a page, and the applier can only take a checkpoint between entries, so they must be short.
inline constexpr size_t kWordsWhileShortMax = 512;

inline constexpr std::string_view kNoSpace =
    "NOSPACE the disk has no room for this write, so nothing was done: delete data, send less at "
    "once, or add space";

// The error for NodeState::refuses_writes().
inline std::string_view why_writes_are_refused(const replica::NodeState& state) {
  if (state.read_only.load()) return replica::kDamagedReadOnly;
  if (!state.backups_fill_disk.load()) return kNoSpace;
  return "NOSPACE backups have filled the disk: remove old ones from node.backup_dir, or add space";
}

// For a write with a request of this size. `denies_oom`: Redis would refuse it at its memory limit,
// so it probably adds data.
bool disk_admits(const replica::NodeState& state, uint64_t bytes, bool denies_oom);
bool disk_admits(const replica::NodeState& state, command::Args args, bool denies_oom);

}  // namespace kvorum::server

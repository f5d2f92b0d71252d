// Which writes a node passes on while disks are low. This only refuses early: the executor decides
// by the cluster's budget (command/space_guard.h). As in Redis at its memory limit, commands that
// add data are refused, and those that remove or rearrange it are not. Once the budget is used up,
// short writes that may turn out to add nothing are left to the executor.
#pragma once

#include <cstdint>
#include <string_view>

#include "command/spec.h"
#include "replica/node_state.h"
#include "server/session/transaction_state.h"
#include "state/script_context.h"

namespace kvorum::server {

// Whether the disk has more room than the log needs for plain removals.
bool has_room_to_log(const replica::NodeState& state);

// How many words a connection's writes under way may have while the disk is nearly full. Each may
// change a page, and the applier can only take a checkpoint between entries, so they must be short.
inline constexpr size_t kWordsWhileShortMax = 512;

inline constexpr std::string_view kNoSpace =
    "NOSPACE the disk is full: delete data or add space; until then, writes are refused";

// The error for NodeState::refuses_writes().
inline std::string_view why_writes_are_refused(const replica::NodeState& state) {
  return state.read_only.load() ? replica::kDamagedReadOnly : kNoSpace;
}

// For a change to the users: whoever fills the disk can still be locked out.
bool disk_admits_users(const replica::NodeState& state, uint64_t bytes);
// For a command that is logged and runs no script. `queued`: it becomes part of a transaction.
bool disk_admits(const replica::NodeState& state, const command::CommandSpec& spec,
                 command::Args args, bool queued);
bool disk_admits(const replica::NodeState& state, const QueuedTransaction& transaction);
// For a script that was tried on a view, up to its first write.
bool disk_admits(const replica::NodeState& state, const command::ScriptTrace& tried,
                 command::Args args);

}  // namespace kvorum::server

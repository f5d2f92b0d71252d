// Which writes a node accepts while its disk is low. The rules are those of Redis at its memory
// limit: commands that add data are refused, and those that remove or rearrange it are not.
#pragma once

#include <cstdint>
#include <string_view>

#include "command/spec.h"
#include "replica/node_state.h"
#include "state/script_context.h"

namespace kvorum::server {

// How many words a connection's writes under way may have while the disk is nearly full. Each may
// change a page, and the applier can only take a checkpoint between entries, so they must be short.
inline constexpr size_t kWordsWhileShortMax = 512;

inline constexpr std::string_view kNoSpace =
    "NOSPACE the disk is full: delete data or add space; until then, writes are refused";

// For a command that is logged. A script needs room, because it is unknown what it will do.
bool disk_admits(const replica::NodeState& state, const command::CommandSpec& spec);
// For a script that was tried on a view, up to its first write.
bool disk_admits(const replica::NodeState& state, const command::ScriptTrace& tried);

}  // namespace kvorum::server

// Own keys: those that the cluster maintains itself, because they say what is running now. They are
// the nodes and instances that agents and members have written, the states of these, and the fence
// of the leader's checks. All are strings in database 0, below a prefix of the registry. They are
// not the data of any application, so they are never imported, exported, flushed, rolled back or
// evicted. FLUSHALL depends on this rule, so a change needs a new feature level. Any thread.
//
// A path is a key without that prefix.
#pragma once

#include <string_view>

#include "base/function_ref.h"

namespace kvorum {

inline constexpr std::string_view kHealthFolder = "_health/";
// Its keys describe machines. They are no instances, but their JSON may have checks.
inline constexpr std::string_view kNodesFolder = "_nodes/";
inline constexpr std::string_view kFencePath = "_health/_checker";

// Whether an agent or a member has written this value of a node or an instance.
bool is_agents_record(std::string_view value);

// `has_agents_record` says whether is_agents_record() holds for the string at a path. It is asked
// at most once, and never for names that no agent would write.
bool is_own_key(std::string_view path, FunctionRef<bool(std::string_view path)> has_agents_record);

}  // namespace kvorum

// For work that changes the rows which a walk finds, and so cannot be done during the walk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "state/keyspace.h"

namespace kvorum::command {

// How many bytes of names or elements a write copies before it handles them.
inline constexpr size_t kPortionBytesMax = 1 << 20;

// Passes names to `add` until that returns false. `after` is the last name of the previous portion.
// A walk may ignore it if it no longer finds the names that were handled.
using AddName = FunctionRef<bool(std::string_view name)>;
using WalkNames = FunctionRef<void(std::optional<std::string_view> after, const AddName& add)>;

// Calls `handle` for up to `most` names, until it returns false or the transaction fails. It walks
// again for each portion. Returns how many names were handled.
uint64_t handle_in_portions(Keyspace& keys, uint64_t most, const WalkNames& walk,
                            const FunctionRef<bool(const std::string& name)>& handle);

}  // namespace kvorum::command

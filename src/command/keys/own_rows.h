// Finds the cluster's own keys (base/own_keys.h) below the prefixes that members serve on a port.
#pragma once

#include <string_view>

#include "base/function_ref.h"
#include "state/keyspace.h"

namespace kvorum::command {

// Until `visit` returns false. It must not use `keys`. Due keys are left out.
void for_each_own_key(Keyspace& keys,
                      FunctionRef<bool(std::string_view name, const storage::Record&)> visit);

// `flush` empties database 0. From feature level 12, the own keys stay as they are, and have no
// events.
void flush_except_own_keys(Keyspace& keys, FunctionRef<void()> flush);

}  // namespace kvorum::command

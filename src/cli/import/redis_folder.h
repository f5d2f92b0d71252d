// Loads what Redis would load from its `dir` into the node of this process. The files are only
// read. Any one thread.
#pragma once

#include <functional>
#include <string>

#include "client/remote.h"
#include "config/config.h"

namespace kvorum::import {

// Replaces all keys and functions of `node`. Fails unless everything was loaded. `report` returns
// whether to go on.
Status load_redis_folder(const Config::Redis& options, client::Remote node,
                         std::function<bool(uint64_t percent)> report);

}  // namespace kvorum::import

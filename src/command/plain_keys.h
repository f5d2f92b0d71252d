// Plain keys: keys as their clients sent them. Versions without databases log and execute no
// others, so below feature level 4 the log contains plain keys. These functions translate them
// for a replay, and everything else sees qualified keys (database.h) at any level.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "base/feature_level.h"
#include "command/batch.h"
#include "command/table.h"

namespace kvorum::command {

// Whether the keys of a batch are plain if it is executed at this level. It may have been built at
// a lower one.
bool has_plain_keys(const BatchReader& batch, FeatureLevel level);

// Qualifies the plain keys of an item. They then point into `keys`, which is emptied first.
void qualify_keys(const CommandTable& table, BatchItem& item, std::deque<std::string>& keys);

}  // namespace kvorum::command

// How the table `meta` records the feature level. `kvorum backup` and the archiver of version 1.0
// verify each copy of a store, and refuse a configuration above level 10. Level 11 changes no
// table, and they must keep working. So the stored configuration names at most level 10, and the
// row kMetaLevel has a higher one. The data folder's identity keeps a node of version 1.0 from
// starting.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/feature_level.h"
#include "raft/types.h"

namespace kvorum::storage {

// Whether the stored configuration does not show this level.
bool is_stored_apart(FeatureLevel level);

struct StoredConfiguration {
  std::string configuration;
  std::string level;  // empty: there is no such row
};
StoredConfiguration to_stored(raft::Configuration configuration, uint64_t configuration_changes);

// The row only counts for the configuration that it was written with, because a restore by version
// 1.0 replaces that and leaves the row.
FeatureLevel stored_level(std::string_view configuration, std::string_view level,
                          uint64_t configuration_changes);

}  // namespace kvorum::storage

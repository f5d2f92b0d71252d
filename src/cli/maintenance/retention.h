// Decides which backups `kvorum backup` removes. It only removes those with its receipt, a file
// that it adds to each backup that it has verified. A receipt is void in a folder with another
// name. Its number orders the backups, so the clock does not matter. Main thread only.
//
//   receipt = checked lines: name <of the folder> | series <name> | cluster <id> | number <n>
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "base/result.h"

namespace kvorum::maintenance {

// A new cluster starts a new series, so a node that has lost its data can't displace good backups.
struct Series {
  std::string name;
  std::string cluster;
};

// Adds the verified backup in `folder` to the series. Then removes all but the newest `keep`, and
// prints their paths. 0 keeps all.
Status add_to_series(const std::filesystem::path& folder, const Series& series, uint64_t keep);

}  // namespace kvorum::maintenance

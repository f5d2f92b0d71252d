// The source for a file or a folder. It is read twice: first to check it, and then to copy it. So a
// damaged file changes nothing. Main thread only.
#pragma once

#include <memory>

#include "cli/import/source.h"

namespace kvorum::import {

struct FileOptions {
  bool merge = false;  // the target's other keys stay
  std::string origin;  // of a zone file
  std::string spool_dir;
};

//   location = path ["?prefix=" bytes]
Result<std::unique_ptr<Source>> open_file_source(const SourceOptions& options,
                                                 const FileOptions& file_options);

}  // namespace kvorum::import

// The source for a running etcd cluster (etcd://, etcds://) or a snapshot file. Main thread only.
#pragma once

#include <memory>

#include "cli/import/source.h"

namespace kvorum::import {

// Receives every URL that is not Redis'. Both fail if the source cannot be read, so that a mistake
// is noticed before the target is changed.
Result<std::unique_ptr<Source>> open_etcd_source(const SourceOptions& options);
Result<std::unique_ptr<Source>> open_etcd_snapshot(const net::Fd& fd, const std::string& path,
                                                   const SourceOptions& options);

}  // namespace kvorum::import

// The source for a running etcd cluster (etcd://, etcds://) or a snapshot file. Main thread only.
#pragma once

#include <memory>

#include "cli/import/source.h"

namespace kvorum::import {

// Receives every location that is not a Redis URL. Fails if the source cannot be read, so that a
// mistake is noticed before the target is changed.
Result<std::unique_ptr<Source>> open_etcd_source(const SourceOptions& options);

}  // namespace kvorum::import

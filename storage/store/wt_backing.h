// The working set's backing on WiredTiger. Each object has a session of its own, and is inside the
// engine's gate while it uses it.
#pragma once

#include <memory>

#include "storage/store/store_engine.h"
#include "storage/working_set/backing.h"

namespace kvorum::storage {

std::unique_ptr<BackingReader> new_wt_reader(StoreEngine& engine);
// For one write-back, during which the engine must not be replaced or take a checkpoint.
std::unique_ptr<BackingWriter> new_wt_writer(StoreEngine& engine);

}  // namespace kvorum::storage

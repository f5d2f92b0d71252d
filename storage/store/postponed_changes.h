// Lets a write-back change more pages than the disk has room for. The old place of a page is only
// free after a checkpoint, so the rest of such a write-back is first listed in the table `meta`,
// where a change takes only its own size. From then on, every checkpoint leads to the new state,
// and the list is worked off with checkpoints in between. The caller must hold the store's disk
// lock.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "storage/store/store_engine.h"
#include "storage/working_set/backing.h"

namespace kvorum::storage {

class WorkingSet;

using FreeBytes = std::function<uint64_t()>;

// Like new_wt_writer(), but it rewrites at most a part of `free_bytes` between two checkpoints.
// When it has finished, the last checkpoint has no postponed changes.
std::unique_ptr<BackingWriter> new_sparing_writer(StoreEngine& engine, const FreeBytes& free_bytes);

// Whether a crash has interrupted such a write-back.
bool has_postponed_changes(WtConnection& connection);
// Completes it. `state` is that of the store.
void write_postponed_changes(StoreEngine& engine, const AppliedState& state,
                             const FreeBytes& free_bytes);
// Makes these changes in `set`, which then shows the store's state.
void load_postponed_changes(WtConnection& connection, WorkingSet& set);

}  // namespace kvorum::storage

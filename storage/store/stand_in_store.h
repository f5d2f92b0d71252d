// The store of a node whose data are damaged or wrong, until a snapshot replaces them. It has their
// applied state, but no rows, and leaves their files alone. replace() keeps those in
// set_aside_folder(). The new rows are not shown either: the store has to be opened again.
#pragma once

#include <memory>
#include <string>

#include "storage/store/store.h"

namespace kvorum::storage {

Result<std::unique_ptr<Store>> open_stand_in(const std::string& folder, const AppliedState& state);

// Removes the files with the rows of the store in `folder`. From then on, it can only be opened as
// a stand-in, also if this is interrupted. An engine that has them open can still be closed.
Status remove_rows_of_store(const std::string& folder);
// Durably gives such a store a later state, so that the log may drop the entries up to there. Fails
// if the store has its rows, or the disk has no room at all.
Status advance_store_without_rows(const std::string& folder, const AppliedState& state);

}  // namespace kvorum::storage

// The store of a node whose data are damaged or wrong, until a snapshot replaces them. It has their
// applied state, but no rows, and leaves their files alone. replace() keeps those in
// set_aside_folder(). The new rows are not shown either: the store has to be opened again.
#pragma once

#include <memory>
#include <string>

#include "storage/store/store.h"

namespace kvorum::storage {

Result<std::unique_ptr<Store>> open_stand_in(const std::string& folder, const AppliedState& state);

}  // namespace kvorum::storage

// Replaces one store with another by renaming folders: <store> becomes <store>.old, the new folder
// becomes <store>, and <store>.old is removed. After a crash between two steps, settle_swap() can
// tell from the names alone how far the replacement got.
#pragma once

#include <string>

#include "base/result.h"

namespace kvorum::storage {

// Must be called before anything else uses the folder. Restores the old store if it is the only
// one. Returns true if both exist: the new one is complete, and the old one must be removed once
// the new one is open.
Result<bool> settle_swap(const std::string& folder);
// The present place of the store that settle_swap() would leave in `folder`.
std::string folder_before_settling(const std::string& folder);

// Detects what would make the swap fail, while nothing has been changed. Removes leftovers of an
// earlier swap.
Status prepare_swap(const std::string& folder, const std::string& replacement);

// Both folders must be complete, synced, and not in use. After an error, settle_swap() must be
// called.
Status swap_store_folders(const std::string& folder, const std::string& replacement);

Status remove_swapped(const std::string& folder);
// Keeps the old store instead, in place of one that was set aside before.
Status set_swapped_aside(const std::string& folder);
std::string set_aside_folder(const std::string& folder);

}  // namespace kvorum::storage

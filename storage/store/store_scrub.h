// Scrubs a checkpoint (Store::scrub) with an engine of its own. An engine that meets damage is of
// no more use, so the store's own must not be the one to look for it.
#pragma once

#include <string>

#include "storage/store/checkpoint_files.h"
#include "storage/store/store.h"

namespace kvorum::storage {

// `folder` is where the files are.
ScrubResult scrub_files(CheckpointFiles& files, const std::string& folder,
                        const ScrubOptions& options);
// For a store or a copy that is not open.
ScrubResult scrub_folder(const std::string& folder, const ScrubOptions& options);

// The result of a scrub that has failed with this error.
ScrubResult scrub_result_of(const Error& error);

}  // namespace kvorum::storage

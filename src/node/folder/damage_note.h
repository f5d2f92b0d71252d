// The file <data>/damaged tells the next start that the store has to be rebuilt. It only counts if
// there is another voter to get the data from. Otherwise the node uses its store as far as it can.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "node/folder/data_folder.h"

namespace kvorum::server {

std::string damage_note_path(const DataFolder& folder);
bool has_damage_note(const DataFolder& folder);
// Any thread.
Status note_damage(const DataFolder& folder, std::string_view what);
Status remove_damage_note(const DataFolder& folder);

// These two are for a store that is not open.
// Whether the note counts. If not, it is removed.
bool heeds_damage_note(const DataFolder& folder);
// Writes the note if the store cannot be opened because of damage, but can be rebuilt.
bool notes_damage_at_start(const DataFolder& folder);

}  // namespace kvorum::server

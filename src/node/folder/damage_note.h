// Two files tell the next start that the store is damaged. With <data>/damaged, the damage note,
// the node leaves the store alone and waits to be rebuilt, or only serves reads if it is the only
// voter. With <data>/damage-known, it uses the store as far as it can, until a leader can rebuild
// it.
#pragma once

#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "base/result.h"
#include "node/folder/data_folder.h"

namespace kvorum::server {

std::string damage_note_path(const DataFolder& folder);
bool has_damage_note(const DataFolder& folder);
// Any thread.
Status note_damage(const DataFolder& folder, std::string_view what, bool prevents_start);
// Whether the note says that the store cannot be opened, or the log not be replayed on it.
bool damage_prevents_start(const DataFolder& folder);
// Makes room for a snapshot: writes the note, and removes the rows of the store. Any thread.
Status give_up_store(const DataFolder& folder);
bool was_store_given_up(const DataFolder& folder);
bool is_damage_known(const DataFolder& folder);
Status set_damage_known(const DataFolder& folder, bool known);
// The note goes, but the damage stays known.
Status postpone_rebuild(const DataFolder& folder);
// Removes both files.
Status forget_damage(const DataFolder& folder);

// These two are for a store that is not open.
// Whether there is another voter to get the data from.
bool can_be_rebuilt(const DataFolder& folder);
// Writes the note if the store cannot be opened because of damage, but can be rebuilt, or served
// read-only.
bool notes_damage_at_start(const DataFolder& folder, const FunctionRef<bool()>& can_be_served);

}  // namespace kvorum::server

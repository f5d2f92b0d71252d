// Two files tell the next start that the store is damaged. With <data>/damaged, the damage note,
// the node leaves the store alone and waits to be rebuilt, or only serves reads if it is the only
// voter. With <data>/damage-known, it uses the store as far as it can, until a leader can rebuild
// it.
#pragma once

#include <optional>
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
// Makes room for a snapshot: writes the note, and removes the rows of the store. A majority without
// this node has the entries up to `spared`. Any thread.
Status give_up_store(const DataFolder& folder, raft::Index spared);
// That index, if the note says that the store was given up.
std::optional<raft::Index> store_given_up_to(const DataFolder& folder);
bool is_damage_known(const DataFolder& folder);
Status set_damage_known(const DataFolder& folder, bool known);
// The note goes, but the damage stays known.
Status postpone_rebuild(const DataFolder& folder);
// Removes both files.
Status forget_damage(const DataFolder& folder);

// These are for a store that is not open.
// Lets a store that was given up count as having applied the committed entries up to `spared`, so
// that the log no longer needs them. The log's last entry stays known, for elections.
Status give_up_entries(const DataFolder& folder, raft::Index spared);
// Whether there is another voter to get the data from.
bool can_be_rebuilt(const DataFolder& folder);
// Writes the note if the store cannot be opened because of damage, but can be rebuilt, or served
// read-only.
bool notes_damage_at_start(const DataFolder& folder, const FunctionRef<bool()>& can_be_served);

}  // namespace kvorum::server

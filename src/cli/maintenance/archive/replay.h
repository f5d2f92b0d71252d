// Executes the log of an archive on a copy of a base backup, with the executor of a node, so the
// states and events are those that the cluster had. Main thread only.
#pragma once

#include <functional>

#include "cli/maintenance/archive/route.h"
#include "state/event.h"
#include "storage/store/store.h"

namespace kvorum::maintenance::archive {

// Receives the events of an entry, or of a part of it, also if there are none. An error ends the
// replay.
using EventSink = std::function<Status(UnixMillis stamp, const command::EventBatch& events)>;

// Takes `store`, which has the state of the route's base backup, to the route's goal. All changes
// of a revision are made or none. Reports progress on standard error. `sink` may be empty.
Status replay(Route& route, storage::Store& store, const EventSink& sink);

}  // namespace kvorum::maintenance::archive

// A state of an archive that is only looked at, in a temporary folder. Main thread only.
#pragma once

#include <functional>

#include "cli/maintenance/archive/replay.h"

namespace kvorum::maintenance::archive {

// Copies `base` to TMPDIR, replays `route` on the copy, and passes the result to `use`. `sink` and
// `use` may be empty. The copy is removed afterwards, also if a signal asks to stop.
Status with_replayed_copy(const Base& base, Route& route, const EventSink& sink,
                          const std::function<void(storage::View& view)>& use);

}  // namespace kvorum::maintenance::archive

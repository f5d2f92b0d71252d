// The rules that decide whether a connection may read from this node's own view of the data. They
// know nothing of loops and sockets, so simulations use them too.
#pragma once

#include <string>

#include "base/clock.h"
#include "replica/node_state.h"
#include "server/session/session.h"

namespace kvorum::server {

// Whether this node is the leader, has a valid lease, and has applied everything that it committed.
bool lease_covers_view(const replica::NodeState& state, const Clock& clock);

// Whether this node has caught up with a leader since it was started.
bool knows_the_cluster(const replica::NodeState& state);

// Whether the session's current command may read now at its consistency level. Otherwise it needs a
// read point (ReadPoints).
bool may_read(const Session& session, const replica::NodeState& state, const Clock& clock);

// Why the view is older than the session accepts (MAXSTALE); empty if it is not.
std::string staleness(const Session& session, const replica::NodeState& state, const Clock& clock);
std::string staleness(uint64_t max_stale_ms, const replica::NodeState& state, const Clock& clock);

}  // namespace kvorum::server

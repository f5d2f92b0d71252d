// Messages may be on their way when PUBLISH is answered, so unsubscribing waits for them. Otherwise
// a subscriber could miss a message for which it was counted. A subscription never waits, and ends
// the wait of the commands before it. Call this on the loop's thread.
#pragma once

#include "command/spec.h"
#include "server/client/cluster/cluster_parts.h"

namespace kvorum::server {

struct Session;

// True: the command cannot run yet, and is suspended.
bool waits_for_earlier_messages(ClusterParts& loop, Session& session,
                                const command::CommandSpec& spec, command::Args args);

}  // namespace kvorum::server

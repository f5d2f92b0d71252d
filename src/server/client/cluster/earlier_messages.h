// Messages may be on their way when PUBLISH is answered, so unsubscribing waits for them. Otherwise
// a subscriber could miss a message for which it was counted. A subscription never waits, and ends
// the wait of the commands before it. Call this on the loop's thread.
#pragma once

#include "command/spec.h"

namespace kvorum::server {

class ClientLoop;
struct Session;

// True: the command cannot run yet, and the session is resumed once it can.
bool waits_for_earlier_messages(ClientLoop& loop, Session& session,
                                const command::CommandSpec& spec, command::Args args);

}  // namespace kvorum::server

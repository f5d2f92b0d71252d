// PUBLISH does not wait for other nodes, so a change of subscriptions waits for the messages that
// are on their way. Otherwise a subscriber could miss one for which it was counted, or get one from
// before its time. Call this on the loop's thread.
#pragma once

#include "command/spec.h"

namespace kvorum::server {

class ClientLoop;
struct Session;

// True: the command cannot run yet, and the session is resumed once it can.
bool waits_for_earlier_messages(ClientLoop& loop, Session& session,
                                const command::CommandSpec& spec, command::Args args);

}  // namespace kvorum::server

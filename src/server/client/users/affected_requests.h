// Which of a session's unfinished work a change of its user affects. The session has its new
// account already. Used by the loop's thread only.
#pragma once

#include "base/function_ref.h"
#include "command/table.h"
#include "server/session/session.h"

namespace kvorum::server {

// Whether the session may run a command in a database. Its keys are not qualified.
using MayRun = FunctionRef<bool(const command::CommandSpec&, command::Args, uint32_t database)>;

// Call this when a command has blocked, so that it can be checked again. Its keys are qualified.
void note_blocked(Session& session, const command::CommandSpec& spec, command::Args args);
// These are also true if the session is not blocked, or has no open transaction.
bool may_stay_blocked(const Session& session, const MayRun& may_run);
bool may_finish_transaction(const Session& session, const MayRun& may_run, uint32_t databases);

// Whether `one` may read every key that `other` may read, among those that the session's watches of
// patterns select. Not those with `@state`, which start over instead of being closed.
bool covers_watched_keys(const Session& session, const Account& one, const Account& other,
                         const command::CommandTable& table);

}  // namespace kvorum::server

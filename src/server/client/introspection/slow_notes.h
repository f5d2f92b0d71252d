// Passes commands that were slow or large on one client loop to the node's diagnostics, which loop
// 0 keeps. Call these on the loop's thread.
#pragma once

#include "base/clock.h"
#include "command/spec.h"
#include "replica/stage_messages.h"
#include "server/session/loop_context.h"
#include "server/writes/write_batcher.h"

namespace kvorum::server {

void note_slow_command(const LoopContext& loop, const Session& session,
                       const command::CommandSpec& spec, command::Args args, Monotonic elapsed);

// Without `args`, or if they may contain a password, the note has only the name of the command.
void note_large(const LoopContext& loop, const Session& session, const command::CommandSpec& spec,
                command::Args args, std::string_view event, size_t bytes);

// Takes the notes out of the outcome of one of the loop's batches, which is still in flight.
void note_slow_writes(const LoopContext& loop, const WriteBatcher& writes,
                      replica::BatchOutcome& outcome);

}  // namespace kvorum::server

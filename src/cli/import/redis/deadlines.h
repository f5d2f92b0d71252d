// While an import follows Redis, only Redis may decide that a key has expired: a change that
// extends its life can still be on its way. So deadlines are postponed by about 1,700 years, and
// restored at the end. A postponed deadline is recognized by its size, which makes restoring
// idempotent, and it moves with its key through RENAME, COPY and SWAPDB. Main thread only.
#pragma once

#include "cli/import/progress.h"
#include "cli/import/redis/contents.h"
#include "cli/import/redis/writer.h"

namespace kvorum::import::redis {

void postpone_deadlines(Contents& contents, Position& position);
// For a command of the replication stream. Also converts its name to upper case.
void postpone_deadlines(Request& command, Position& position);

Status restore_deadlines(Target& target, Writer& writer, Progress& progress);

}  // namespace kvorum::import::redis

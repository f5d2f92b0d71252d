// A dry run: executes a write on a view, to find out whether it changes anything. If it does not,
// its reply is as good as that of a read, and it needs no log entry.
#pragma once

#include "command/spec.h"
#include "resp/reply_writer.h"
#include "state/databases.h"
#include "state/work_limits.h"

namespace kvorum::command {

// What a batch would carry for the write.
struct DryRunContext {
  UnixMillis now = 0;
  uint64_t value_bytes_max = 0;
  WorkLimits work_limits;
};

// Only for a write that takes little time, and runs no script. False: it would change something,
// and `reply` must be discarded.
[[nodiscard]] bool changes_nothing(const CommandSpec& spec, Args args, const DataView& view,
                                   const DryRunContext& context, resp::ReplyWriter& reply);

}  // namespace kvorum::command

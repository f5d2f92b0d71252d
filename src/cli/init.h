// The duties of a container's first process. The kernel makes it the parent of every orphan, and
// spares it the default actions of signals.
#pragma once

namespace kvorum::cli {

// In process 1, forks and returns only in the child. The parent reaps orphans, passes signals on,
// and exits with the child's status. Elsewhere it does nothing. Call it before any thread exists.
void fork_off_init();

}  // namespace kvorum::cli

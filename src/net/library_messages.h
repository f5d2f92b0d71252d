// libevent's own diagnostics, which it would write directly to standard error.
#pragma once

namespace kvorum::net {

// Sends them to the logger. This concerns the whole process, so an embedded node must not call it.
// Call it before the first event loop is made.
void log_library_messages();

}  // namespace kvorum::net

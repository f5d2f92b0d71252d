#include "net/library_messages.h"

#include <event2/event.h>

#include "base/check.h"
#include "base/logger.h"

namespace kvorum::net {

void log_library_messages() {
  event_set_log_callback([](int severity, const char* message) {
    // libevent would call exit() next, while the other threads still run.
    if (severity == EVENT_LOG_ERR) die(fmt::format("libevent: {}", message));
    log_warning("libevent: {}", message);
  });
}

}  // namespace kvorum::net

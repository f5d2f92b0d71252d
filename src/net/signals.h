// The one signal that sockets raise.
#pragma once

namespace kvorum::net {

// Makes writing to a closed socket or pipe return an error instead of ending the process.
void ignore_sigpipe();

}  // namespace kvorum::net

#include "net/signals.h"

#include <csignal>

namespace kvorum::net {

void ignore_sigpipe() {
  (void)std::signal(SIGPIPE, SIG_IGN);
}

}  // namespace kvorum::net

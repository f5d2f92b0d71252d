// The line for which programs wait after they have started Redis.
#pragma once

#include "config/config.h"

namespace kvorum::server {

// Prints it on standard output in Redis' format, and logs it unless the log goes to the same place.
// Never waits for standard output.
void print_ready_line(const Config& config);

}  // namespace kvorum::server

// The subcommands keep time as their client does.
#pragma once

#include "client/deadline.h"

namespace kvorum::cli {

using client::Deadline;
using client::kNever;
using client::Millis;
using client::now;
using client::wait_readable;

}  // namespace kvorum::cli

// What a node needs from the process of its host program. Any thread.
#pragma once

#include "base/result.h"

namespace kvorum::embedded {

// Call this before a node is opened. After an error, it can be tried again.
Status prepare_host_process();

}  // namespace kvorum::embedded

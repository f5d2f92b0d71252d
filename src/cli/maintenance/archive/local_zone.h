// The C library silently uses UTC if it can't load the local time zone. This finds out beforehand.
// cctz would report the failure, but it cannot load a POSIX rule such as TZ=IST-5:30.
// Main thread only.
#pragma once

#include "base/result.h"

namespace kvorum::maintenance::archive {

// Fails if TZ, or else /etc/localtime, names a zone that this machine does not know.
Status require_local_zone();

}  // namespace kvorum::maintenance::archive

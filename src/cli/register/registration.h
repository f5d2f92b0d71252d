// The key and the value that `kvorum register` writes, from what the user has typed. No I/O.
#pragma once

#include <string>

#include "base/result.h"

namespace kvorum::cli {

// Names the instance after its address if `name` has only a service. Fails, with advice, if neither
// DNS nor Prometheus could discover it.
Result<std::string> registration_key(const std::string& prefix, const std::string& name,
                                     const std::string& value);

}  // namespace kvorum::cli

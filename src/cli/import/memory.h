// The importer holds a whole entry, and only the source decides how large that is. So a lack of
// memory is an expected failure here. Any thread.
#pragma once

#include <string>

#include "base/function_ref.h"
#include "base/result.h"

namespace kvorum::import {

// Runs `work`. If memory runs out, the error begins with what `subject` returns, and goes on with
// the cause. What `work` was changing must not be used any further.
Status within_memory(FunctionRef<Status()> work, FunctionRef<std::string()> subject);

}  // namespace kvorum::import

// The last words of a process that ends on a fatal error. Any thread.
#pragma once

#include <string_view>

namespace kvorum {

enum class FatalEnd : bool { kStatusOne, kAbort };

// Flushes the logger. The caller then writes to standard error and ends the process. If that write
// blocks, the process ends as `end` says, two seconds after this call. Needs no new thread, so it
// also works when memory has run out.
void begin_last_words(FatalEnd end, std::string_view reason = {});

// Whether begin_last_words() logs its reason, for a logger that does not write to standard error.
void set_logging_of_last_words(bool enabled);

}  // namespace kvorum

// What CONFIG GET shows. Configuration tools compare it with the value that they have set, so a
// value reads back as in Redis: also if kvorum has another name for it, applies a lower maximum, or
// ignores it. Only secrets stay hidden.
#pragma once

#include <string>
#include <string_view>

#include "config/options.h"

namespace kvorum::config {

// Call this when the option has accepted `text` from redis.conf, from a flag of Redis or from
// CONFIG SET. The note lapses if the option gets another value in any way.
void note_spelling(Config& config, const Option& option, std::string_view text);

std::string read_back(const Option& option, const Config& config);

}  // namespace kvorum::config

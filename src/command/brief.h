// Which writes take little time, however much data there is. None of them runs a script. So at the
// highest feature level, none is abandoned halfway, unless the space budget is low.
#pragma once

#include <cstdint>
#include <string_view>

#include "command/spec.h"
#include "command/table.h"

namespace kvorum::command {

// Whether its time only depends on its arguments, and on the values that it handles
// (handled_value.h).
bool is_brief(const CommandSpec& spec, Args args);

// Whether the data of an entry is short, and has only such commands. Nobody knows here what they
// handle, so those that may handle much are not brief.
bool is_brief_batch(const CommandTable& table, std::string_view data);

// Whether the data of a brief entry certainly fits a space budget with this much room.
bool brief_batch_fits(std::string_view data, uint64_t room);

}  // namespace kvorum::command

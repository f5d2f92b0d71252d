// The options that hold on all members, in the replicated state, and the command in the log that
// sets one. Clients cannot send it: the server makes it from CONFIG SET.
//
//   SHAREOPTION name value
//
//   'C' name -> changes:varint value        an element row, after all bodies
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "command/spec.h"
#include "storage/store/store.h"

namespace kvorum::command {

struct StoredOption {
  uint64_t changes = 0;  // how often it was set
  std::string value;
};
StoredOption read_option(storage::View& view, std::string_view name);

std::span<const CommandSpec> stored_option_commands();

}  // namespace kvorum::command

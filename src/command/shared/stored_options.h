// The options that hold on all members, in the replicated state, and the commands in the log that
// set them. Clients cannot send these: the server makes them from its options and CONFIG SET.
//
//   SHAREOPTION name value
//   SECRETPREFIXES (SET | ADD) prefix*      the stored value is packed strings
//
//   'C' name -> changes:varint value        an element row, after all bodies
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "command/spec.h"
#include "storage/store/store.h"

namespace kvorum::command {

struct StoredOption {
  uint64_t changes = 0;  // how often it was set
  std::string value;
};
StoredOption read_option(storage::View& view, std::string_view name);
// Of watch.history.secret_prefixes, each without a final *.
std::vector<std::string> read_secret_prefixes(storage::View& view);

std::span<const CommandSpec> stored_option_commands();

}  // namespace kvorum::command

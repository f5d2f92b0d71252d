// The cluster settings that are plain strings in the replicated state, and the commands in the log
// that set them below FeatureLevel::has_settings().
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

// Short, because every entry reads them.
inline constexpr std::string_view kSecretsOption = "s";
inline constexpr std::string_view kVersionedOption = "v";

struct StoredOption {
  uint64_t changes = 0;  // how often it was set
  std::string value;
};
StoredOption read_option(storage::View& view, std::string_view name);
void write_option(Keyspace& keys, std::string_view name, std::string_view value);
// A list of prefixes as an option's value, each once.
std::string prefixes_value(const std::vector<std::string>& prefixes);
std::vector<std::string> prefixes_of(std::string_view value);
// Of watch.history.secret_prefixes, each without a final *.
std::vector<std::string> read_secret_prefixes(storage::View& view);
// The same for watch.history.versioned_prefixes.
std::vector<std::string> read_versioned_prefixes(storage::View& view);

std::span<const CommandSpec> stored_option_commands();

}  // namespace kvorum::command

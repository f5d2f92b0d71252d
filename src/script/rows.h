// What the commands for scripts and those for functions share.
#pragma once

#include <span>
#include <string_view>

#include "base/feature_level.h"
#include "command/parse.h"
#include "command/spec.h"
#include "script/program.h"
#include "state/keyspace.h"

namespace kvorum::script {

using Handler = decltype(command::CommandSpec::handler);

std::span<const command::CommandSpec> function_commands();

// Null if it is not stored. Valid until this thread compiles something else.
const Function* find_function(command::Keyspace& keys, std::string_view name);

constexpr command::CommandSpec scripting_row(std::string_view name, int arity, uint32_t flags,
                                             std::string_view since, std::string_view summary,
                                             std::string_view syntax, Handler handler) {
  return {.name = name,
          .arity = arity,
          .flags = flags,
          .group = "scripting",
          .categories = std::holds_alternative<command::Container>(handler) ? "@slow" : "",
          .since = since,
          .complexity = "Depends on the scripts.",
          .summary = summary,
          .syntax = syntax,
          .handler = handler,
          .level = kScripts};
}

// For a command that runs a script or function.
constexpr command::CommandSpec calling_row(std::string_view name, std::string_view since,
                                           std::string_view summary, std::string_view syntax,
                                           Handler handler) {
  const bool reads = std::holds_alternative<command::Read>(handler);
  const uint32_t flags = command::kFlagScript | command::kFlagNoScript | command::kFlagStale |
                         command::kFlagSkipMonitor | command::kFlagMovableKeys;
  command::CommandSpec row = scripting_row(name, -3, reads ? flags | command::kFlagReadOnly : flags,
                                           since, summary, syntax, handler);
  row.key_count_at = 2;
  row.key_flags = reads ? "RO access" : "RW access update";
  return row;
}

struct CallArguments {
  command::Args keys;
  command::Args others;
};
// nullopt: an error reply was written.
std::optional<CallArguments> split_arguments(command::Args args, std::string_view not_a_number,
                                             resp::ReplyWriter& reply);

// For a script or function that is not in the catalog.
void write_not_found(command::Keyspace& keys, std::string_view error, resp::ReplyWriter& reply);

// Whether FLUSH has no option, or a valid one.
bool is_flush_call(command::Args args);

// SCRIPT KILL and FUNCTION KILL.
void kill_nothing(command::Keyspace& keys, command::Args args, resp::ReplyWriter& reply);

}  // namespace kvorum::script

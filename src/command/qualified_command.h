// Puts the number of a database into a command's name and keys (state/database.h), and takes it
// out.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "command/spec.h"
#include "state/database.h"

namespace kvorum::command {

// Most local commands get their keys as the client has sent them.
bool has_qualified_keys(const CommandSpec& spec);

// The positions of the keys among the arguments, ascending.
std::vector<size_t> key_positions(const CommandSpec& spec, Args args);

// A qualified command as its client sent it. Arguments that are not keys stay as they are.
std::vector<std::string_view> shown_command(const CommandSpec& spec, Args args);

// A command whose name and keys are qualified. Refers to the original arguments for everything
// else.
class QualifiedCommand {
 public:
  // The arguments are valid until the next call.
  Args set(const CommandSpec& spec, Args args, uint32_t database);

 private:
  std::vector<std::string> changed_;
  std::vector<std::string_view> args_;
};

}  // namespace kvorum::command

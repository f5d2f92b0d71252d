// The rows of the commands that serve etcd's API (etcd/commands.h). Scripts cannot call them, so
// they are no family of add_families().
#pragma once

#include <span>

#include "command/spec.h"

namespace kvorum::command {

std::span<const CommandSpec> etcd_commands();

// Whether such a write concerns only a few keys.
bool is_brief_etcd_write(const CommandSpec& spec, Args args);

}  // namespace kvorum::command

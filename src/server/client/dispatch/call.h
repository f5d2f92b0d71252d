// What the parts of this folder pass to each other: a command with its row, and what became of it.
#pragma once

#include <cstdint>

#include "server/command_limits.h"

namespace kvorum::server {

struct Call {
  const command::CommandSpec* spec = nullptr;  // null for an unknown command
  command::Args args;

  bool is(command::Role role) const { return spec != nullptr && spec->role == role; }
};

// kWait: nothing happened, and the command is tried again later. Unless it was suspended for
// another reason, it awaits the earlier requests of its connection.
enum class Verdict : uint8_t { kDone, kWait };

}  // namespace kvorum::server

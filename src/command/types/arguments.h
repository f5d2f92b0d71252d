// What the parsers of commands of several types share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "command/families.h"
#include "command/parse.h"

namespace kvorum::command {

// The Check that accepts whatever `kParse(args, kFixed..., reply)` accepts.
template <auto kParse, auto... kFixed>
bool parses(Args args, ReplyWriter& reply) {
  return kParse(args, kFixed..., reply).has_value();
}

}  // namespace kvorum::command

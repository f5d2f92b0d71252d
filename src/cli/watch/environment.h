// Turns keys into environment variables (docs/guides/configuration-centre.md). No I/O.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "cli/child.h"
#include "cli/watch/key_values.h"

namespace kvorum::cli {

struct Variables {
  Environment usable;
  std::map<std::string, std::string_view> left_out;  // with the reason
};

// All keys must match `pattern`.
Variables variables_of(const KeyValues& values, std::string_view pattern,
                       const std::string& name_prefix);

}  // namespace kvorum::cli

// The entries that BIND's directive $GENERATE stands for. Any thread.
//   directive = "$GENERATE" first "-" last ["/" step] owner [ttl] [class] type data
//   counter   = "$" | "${" offset ["," width ["," ("d" | "o" | "x" | "X" | "n" | "N")]] "}"
// Owner and data may contain counters. `$$` and `\$` are a dollar sign. The data may be quoted.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::dns {

// `arguments` is what follows "$GENERATE". Stops at the first failure of `visit`.
Status generate_entries(std::string_view arguments,
                        const std::function<Status(const std::string& entry)>& visit);

}  // namespace kvorum::dns

// The two notations of Consul's files, read into the same JSON. No I/O; any thread.
//
//   body  = {key ("=" value | {key} "{" body "}") [","]}          (HCL 1)
//   key   = word | string
//   value = string | heredoc | number | boolean | "[" {value ","} [value] "]" | "{" body "}"
#pragma once

#include <nlohmann/json.hpp>
#include <string_view>

#include "base/result.h"

namespace kvorum::cli::agent {

using Json = nlohmann::json;

enum class Notation : uint8_t { kJson, kHcl };

// Each HCL object becomes a list of one object, and lists with the same key are joined. So a block
// may be repeated, and `a "b" {}` is {"a": [{"b": [{}]}]}. Otherwise a key's last value counts.
//
// Gives an object, all of whose strings are UTF-8. Errors begin with `file`:line.
Result<Json> parse_file(std::string_view file, std::string_view text, Notation notation);

}  // namespace kvorum::cli::agent

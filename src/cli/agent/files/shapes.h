// Shapes: the types of the values in an agent's files. No I/O; any thread.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.h"
#include "cli/agent/files/syntax.h"

namespace kvorum::cli::agent {

enum class Shape : uint8_t {
  kText,
  kFlag,
  kCount,  // from 0 to 65535
  kPort,   // the same; a negative number becomes 0
  kSize,   // from 0 to 2^31 - 1
  kDuration,
  kTexts,
  kTextMap,
  kDurationMap,
  kTextsMap,
};

// The objects of a value that is an object, or a list of objects. `path` is for the error.
Result<std::vector<const Json*>> blocks_in(std::string_view path, const Json& value);

// `value` as plain JSON of this shape; the blocks of a map become one object.
Result<Json> shaped(std::string_view path, const Json& value, Shape shape);

}  // namespace kvorum::cli::agent

// Turns keys into a file's text or environment variables (docs/guides/configuration-centre.md).
// No I/O.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "cli/child.h"
#include "cli/watch/key_values.h"

namespace kvorum::cli {

// Fails only if `source` is not a valid Mustache template.
Result<std::string> render_template(const std::string& source, const KeyValues& values);

// All keys must match `pattern`. Leaves out values that contain a null byte.
Environment render_environment(const KeyValues& values, std::string_view pattern,
                               const std::string& name_prefix);

}  // namespace kvorum::cli

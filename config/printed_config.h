// What --print-config prints. A node that starts from it behaves as with the original options, or
// the text says what is missing.
#pragma once

#include <string>
#include <vector>

#include "config/options.h"

namespace kvorum::config {

// yaml_document(), after a list of what the file cannot say. That list is also added to `warnings`.
std::string printed_config(const Config& config, const GivenOptions& given,
                           std::vector<std::string>& warnings);

}  // namespace kvorum::config

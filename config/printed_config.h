// What --print-config prints. A node that starts from it behaves as with the original options, or
// the text says what is missing.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "config/options.h"

namespace kvorum::config {

using GivenOptions = std::set<const Option*>;

// Like yaml_document(config), but an option that was given is no comment, whatever its value.
std::string yaml_document(const Config& config, const GivenOptions& given);

// The same, after a list of what the file cannot say. That list is also added to `warnings`.
std::string printed_config(const Config& config, const GivenOptions& given,
                           std::vector<std::string>& warnings);

}  // namespace kvorum::config

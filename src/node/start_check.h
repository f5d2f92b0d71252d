// What --check-config checks beyond the options themselves: the files, folders and addresses that
// a start needs. It changes nothing, and may run beside the node, so ports may be in use.
#pragma once

#include <string>
#include <vector>

#include "config/config.h"

namespace kvorum::server {

// One sentence for each reason why the node would not start.
std::vector<std::string> check_start(const Config& config);

}  // namespace kvorum::server

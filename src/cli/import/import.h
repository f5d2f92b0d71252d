// The subcommand `kvorum import`. Main thread only.
#pragma once

#include "cli/subcommands.h"

namespace kvorum::import {

int run_import(const cli::Arguments& arguments);

inline constexpr std::string_view kSummary =
    "Copy a file, or the data of Redis or etcd while following their changes";

}  // namespace kvorum::import

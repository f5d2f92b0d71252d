// The subcommands of the kvorum binary that are clients of a running cluster.
#pragma once

#include <string_view>

#include "cli/flags.h"

namespace kvorum::cli {

// Prints "kvorum: <message>" as one line on standard error.
void report(std::string_view message);

// They return the exit status.
int run_register(const Arguments& arguments);
int run_watch(const Arguments& arguments);
int run_log(const Arguments& arguments);
int run_rollback(const Arguments& arguments);

}  // namespace kvorum::cli

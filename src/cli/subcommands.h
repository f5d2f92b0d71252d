// The subcommands of the kvorum binary that are clients of a running cluster.
#pragma once

#include <string_view>

#include "base/result.h"
#include "cli/flags.h"
#include "cli/versions/archived_keys.h"

namespace kvorum::cli {

// Prints "kvorum: <message>" as one line on standard error.
void report(std::string_view message);

// Reports a failure. Returns 1 for a failure, and otherwise 0.
int reported_exit_status(const Status& status);

// They return the exit status.
int run_register(const Arguments& arguments);
int run_watch(const Arguments& arguments);
int run_status(const Arguments& arguments);
int run_log(const Arguments& arguments);
// `read` comes from the module that knows the files of nodes.
int run_rollback(const Arguments& arguments, const ReadArchive& read);

}  // namespace kvorum::cli

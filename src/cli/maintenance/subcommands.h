// The subcommands of the kvorum binary that look after a node's files and keys. Main thread only.
#pragma once

#include "cli/subcommands.h"

namespace kvorum::maintenance {

int run_check(const cli::Arguments& arguments);
int run_salvage(const cli::Arguments& arguments);
int run_backup(const cli::Arguments& arguments);
int run_events(const cli::Arguments& arguments);
int run_rollback(const cli::Arguments& arguments);
int run_check_dns(const cli::Arguments& arguments);
int run_takeover(const cli::Arguments& arguments);

}  // namespace kvorum::maintenance

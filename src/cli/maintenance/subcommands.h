// The subcommands of the kvorum binary that look after a node's files. Main thread only.
#pragma once

#include "cli/subcommands.h"

namespace kvorum::maintenance {

int run_check(const cli::Arguments& arguments);
int run_backup(const cli::Arguments& arguments);

inline constexpr cli::Subcommand kSubcommands[] = {
    {"check", " <folder>", "Verify a data folder, log, store, snapshot or backup, or print it",
     run_check},
    {"backup", "", "Take verified backups, once or on a schedule, and remove old ones", run_backup},
};

}  // namespace kvorum::maintenance

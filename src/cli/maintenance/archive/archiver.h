// `kvorum backup --archive`: copies the committed log of a cluster into a folder (layout.h), from
// whichever node is up to date, and adds base backups. Main thread only.
#pragma once

#include <cstdint>
#include <string>

#include "cli/client_options.h"

namespace kvorum::maintenance::archive {

struct ArchivePlan {
  std::string folder;
  std::string name;   // by which the nodes know this archive
  cli::Millis every;  // between base backups
  uint64_t keep = 0;  // of them; 0: all
};

// Runs until a signal stops it, and outlasts failures of nodes and of the folder. Fails only if it
// can't start, or if all nodes refuse its login.
Status run_archiver(const ArchivePlan& plan, const cli::ClientOptions& options);

}  // namespace kvorum::maintenance::archive

// Reads an archive that may be a copy. A program that copies a live archive sees each file at
// another time, so any file may be missing or short, and the head may be behind or ahead of the
// log. A copy's strand therefore ends where the log after its newest whole base backup does. Bytes
// that differ are damage in a copy too. Main thread only.
#pragma once

#include <vector>

#include "cli/maintenance/archive/layout.h"

namespace kvorum::maintenance::archive {

// Like read_strands(). In a copy, they have only whole base backups, and heads that fit their logs,
// and they are ordered and numbered by their newest contents.
Result<std::vector<Strand>> read_restorable_strands(const fs::path& folder);

// Warns if a copy shows that its archive went on after the end of `last`.
void report_early_end(const std::vector<Strand>& strands, const Strand& last);

}  // namespace kvorum::maintenance::archive

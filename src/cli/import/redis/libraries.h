// The libraries of functions. All databases share them, so an import with a map may only add to
// them: it cannot tell whose the others are. Main thread only.
#pragma once

#include <map>
#include <string>

#include "cli/import/report.h"
#include "cli/import/target.h"

namespace kvorum::import::redis {

using Libraries = std::map<std::string, std::string>;  // code by name

Result<Libraries> read_libraries(const ReadPipeline& read);
// Applies a FUNCTION command. False: its effect is not known.
bool change_libraries(const Request& command, Libraries& libraries);
// Loads those that the target lacks, and reports those that it has with other code.
Status add_libraries(const Libraries& libraries, Target& target, Report& report);

}  // namespace kvorum::import::redis

// CommandLine: the flags of Consul's agent, as Go reads them. No I/O; any thread.
//
//   flag = ("-" | "--") name ["=" value | " " value]
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/agent/files/syntax.h"

namespace kvorum::cli::agent {

struct CommandLine {
  // Removes Consul's flags from `arguments`. Those of `own_flags`, which is separated by spaces,
  // stay if they have two dashes.
  static Result<CommandLine> take_from(std::vector<std::string>& arguments,
                                       std::string_view own_flags);

  // These three are read in this order.
  std::vector<std::string> paths;
  Json settings = Json::object();  // by their dotted names
  std::vector<std::string> hcl;
  std::optional<Notation> notation;  // of all files, whatever their names
  std::vector<std::string> warnings;
};

inline constexpr std::string_view kCommandLine = "the command line";

}  // namespace kvorum::cli::agent
